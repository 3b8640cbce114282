import time

import requests
from django.conf import settings
from django.db import transaction

from .models import Task

CLAIM_SECONDS = 300  # Longer than the slowest task. It doubles with each attempt.
# After this many attempts, in about 75 minutes, a row stops for good, even a recurring one. So
# alert on those rows. If its call did not take effect, restart one with attempts = 0.
MAX_ATTEMPTS = 5


def run_next_task():
    """Call this in an endless loop that logs exceptions and continues.

    It returns False if no row is available. `done` stands for your own status column.

    A claimed row still looks pending. So cancel or restart a row in one UPDATE that sets its
    status, zeroes attempts and claimed_until, and requires claimed_until to have passed. If no row
    matches, tell the user that it is running or will be retried.
    """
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

    # Your work. It must raise if it fails, and time out before CLAIM_SECONDS.
    # It can run twice, so change the database only in the transaction below.
    response = requests.post(settings.PROVIDER_URL, json={"payload": task.payload}, timeout=60)
    response.raise_for_status()

    with transaction.atomic():
        row = Task.objects.select_for_update().filter(pk=task.pk)
        task = row.filter(attempts=task.attempts, claim_token=task.claim_token).first()
        if task:  # No other worker has claimed it since, so save your result.
            # The claim covers only this row, so lock any shared row before you read it.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            task.result = response.text
            task.done = True
            task.attempts = task.claimed_until = 0  # In case you make it pending again.
            task.save()
    return True
