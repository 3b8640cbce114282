import time
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

PERIOD_SECONDS = 3600


def run_due_slots(db, name, work):
    """Run `work` for each slot that is due, oldest first. It must write through `db`."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # begin excerpt
    while (slot := due_slot(db, name)) is not None:
        with transaction(db):
            if record_slot(db, name, slot):  # Only one server succeeds.
                work(slot)
    # end excerpt


def due_slot(db, name):
    """Return the Unix time of the oldest slot that is due, or None."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT next_slot FROM job_schedules WHERE name = %s", (name,))
        row = cursor.fetchone()
    if not row:
        raise LookupError(f"Insert a row for {name} into job_schedules first.")
    return row[0] if row[0] <= time.time() else None


def record_slot(db, name, slot):
    """Return False if the slot has already run. Commit this together with the work."""
    with closing(db.cursor()) as cursor:
        # begin excerpt
        cursor.execute(
            "UPDATE job_schedules SET next_slot = %s WHERE name = %s AND next_slot = %s",
            (slot + PERIOD_SECONDS, name, slot),
        )
        return cursor.rowcount == 1
        # end excerpt
