import time

import requests
from django.conf import settings
from django.db import transaction

from .models import Task

CLAIM_SECONDS = 300  # Longer than the slowest task. It doubles with each attempt.
MAX_ATTEMPTS = 5


def run_next_task():
    """Call this in a loop. Return False if no task is available."""
    with transaction.atomic(durable=True):
        # if sqlite
        # SQLite waits only with "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1).
        # endif
        now = int(time.time())
        pending = Task.objects.filter(done=False, deleted_at=None, attempts__lt=MAX_ATTEMPTS)
        unclaimed = pending.filter(claimed_until__lte=now).order_by("claimed_until", "id")
        task = unclaimed.select_for_update(skip_locked=True).first()
        if task is None:
            return False
        task.claimed_until = now + CLAIM_SECONDS * 2**task.attempts
        task.attempts += 1
        task.claim_token += 1
        task.save()

    # Your work. It must raise an error if it fails.
    response = requests.post(settings.PROVIDER_URL, json={"payload": task.payload}, timeout=60)
    response.raise_for_status()

    with transaction.atomic():
        row = Task.objects.select_for_update().filter(pk=task.pk)
        task = row.filter(attempts=task.attempts, claim_token=task.claim_token).first()
        if task:  # No other worker has claimed it since, so save your result.
            task.result = response.text
            task.done = True
            task.attempts = task.claimed_until = 0  # In case you make it pending again.
            task.save()
    return True
