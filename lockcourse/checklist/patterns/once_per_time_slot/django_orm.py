import re
import time
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from django.db import transaction
from django.db.models import F

from .models import JobSchedule

SLOT_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]  # Before each attempt.
TIME_ZONE = "UTC"  # The calendar in which days and months are counted.
# A slot's date is datetime.fromtimestamp(slot, ZoneInfo(TIME_ZONE)).date().


def run_due_slots(name, period, work):
    """Run `work` for each scheduled time (a slot) that is due. `period` is like "1 day"."""
    with transaction.atomic(durable=True):  # This raises an error in your transaction.
        slot = due_slot(name)
    while slot is not None:
        try:
            with transaction.atomic():
                if record_slot(name, slot, period):
                    # Only one run gets here. Keep the work short, and in this database.
                    # if mysql mariadb
                    # {{lock_parents}}
                    # endif
                    result = work(slot)
                    if result is False or transaction.get_rollback():
                        raise RuntimeError(f"{name} failed, so its slot stays due.")
        except Exception:
            now = int(time.time())  # Servers that fail together count once.
            row = JobSchedule.objects.filter(name=name, next_slot=slot, failed_at__lte=now - 60)
            row.update(failures=F("failures") + 1, failed_at=now)
            raise
        slot = due_slot(name)


def due_slot(name):
    """Return the Unix time of the oldest slot that is due, or None."""
    row = JobSchedule.objects.using("default").get(name=name)  # Never a replica.
    if row.failures >= len(SLOT_DELAYS):
        raise RuntimeError(f"{name} keeps failing. To run it again, set its failures to 0.")
    due_at = max(row.next_slot, row.failed_at + SLOT_DELAYS[row.failures])
    return row.next_slot if due_at <= time.time() else None


def record_slot(name, slot, period):
    """Return False if the slot has already run. Commit this together with the work."""
    still_due = JobSchedule.objects.filter(name=name, next_slot=slot)
    return still_due.update(next_slot=slot_after(slot, period), failures=0) == 1


# supporting code
def slot_after(slot, period):
    if not (match := re.fullmatch(r"([1-9]\d*) (minute|hour|day|month)s?", period)):
        raise ValueError(f"Use minutes, hours, days or months, such as '1 day': {period}")
    count, unit = int(match[1]), match[2]
    if unit in ("minute", "hour"):
        return slot + count * (60 if unit == "minute" else 3600)
    local = datetime.fromtimestamp(slot, ZoneInfo(TIME_ZONE))
    if unit == "day":
        return int((local + timedelta(days=count)).timestamp())
    if local.day > 28:
        raise ValueError("Start a monthly job on a day from 1 to 28, which every month has.")
    years, month = divmod(local.month - 1 + count, 12)
    return int(local.replace(year=local.year + years, month=month + 1).timestamp())
