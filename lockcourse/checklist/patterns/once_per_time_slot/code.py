import re
import time
from contextlib import closing
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

SLOT_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]  # Before each attempt.
TIME_ZONE = "UTC"  # The calendar in which days and months are counted.
# A slot's date is datetime.fromtimestamp(slot, ZoneInfo(TIME_ZONE)).date().


def run_due_slots(db, name, period, work):
    """Run `work` for each scheduled time (a slot) that is due. `period` is like "1 day"."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    while (slot := due_slot(db, name)) is not None:
        try:
            with transaction(db):
                # Only one run records the slot and does the work. Keep it short, and on `db`.
                # if mysql mariadb
                # {{lock_parents}}
                # endif
                if record_slot(db, name, slot, period) and work(slot) is False:
                    raise RuntimeError(f"{name} failed, so its slot stays due.")
        except Exception:
            with closing(db.cursor()) as cursor:
                cursor.execute(  # Servers that fail together count once.
                    "UPDATE job_schedules SET failures = failures + 1, failed_at = %s"
                    " WHERE name = %s AND next_slot = %s AND failed_at <= %s",
                    (int(time.time()), name, slot, int(time.time()) - 60),
                )
            raise


def due_slot(db, name):
    """Return the Unix time of the oldest slot that is due, or None."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT next_slot, failures, failed_at FROM job_schedules WHERE name = %s", (name,)
        )
        row = cursor.fetchone()
    if not row:
        raise LookupError(f"Insert a row for {name} into job_schedules first.")
    slot, failures, failed_at = row
    if failures >= len(SLOT_DELAYS):
        raise RuntimeError(f"{name} keeps failing. To run it again, set its failures to 0.")
    return slot if max(slot, failed_at + SLOT_DELAYS[failures]) <= time.time() else None


def record_slot(db, name, slot, period):
    """Return False if the slot has already run. Commit this together with the work."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE job_schedules SET next_slot = %s, failures = 0"
            " WHERE name = %s AND next_slot = %s",
            (slot_after(slot, period), name, slot),
        )
        return cursor.rowcount == 1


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
