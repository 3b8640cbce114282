import time

from django.db import transaction

from .models import Task


def process_next_task(process):
    """Return False if no task is available."""
    pending = Task.objects.filter(done=False, deleted_at=None, failures__lt=8)
    due = pending.filter(retry_at__lte=int(time.time())).order_by("failures", "id")
    task = None
    try:
        with transaction.atomic(durable=True):
            # if sqlite
            # SQLite waits only with "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1).
            # endif
            task = due.select_for_update(skip_locked=True).first()
            if task is None:
                return False
            failures = task.failures
            if process(task.payload) is False:  # Your changes.
                raise RuntimeError("The task failed.")
            task.done = True
            task.failures = 0  # In case you make it pending again.
            # Add any auto_now field, and any that you change.
            task.save(update_fields=["done", "failures"])
            return True
    except Exception:
        if task:
            retry_at = int(time.time()) + 60 * 3**failures
            Task.objects.filter(pk=task.pk).update(failures=failures + 1, retry_at=retry_at)
        raise
