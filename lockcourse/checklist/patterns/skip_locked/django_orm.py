import time

from django.db import transaction

from .models import Task


def process_next_task(process):
    """Call this in an endless loop that logs exceptions and continues.

    It returns False if no task is available. `done` stands for your own status column.

    A task stops for good after 8 failures in 18 hours, so alert on those rows. To run one again,
    set its failures and retry_at to 0.
    """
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
            # Only the task is locked, so change a row that tasks share in SQL, or lock it before
            # you read it.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            # {{send_after_commit}}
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
