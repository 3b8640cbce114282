import time
from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction

REFRESH_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]  # Before each attempt.


def request_refresh(db, name):
    """Call this in the transaction that makes the change, instead of dispatching a job."""
    with closing(db.cursor()) as cursor:
        # if postgresql
        cursor.execute(
            "INSERT INTO refreshes (name) VALUES (%s)"
            " ON CONFLICT (name) DO UPDATE SET requested = refreshes.requested + 1, attempts = 0",
            (name,),
        )
        # else
        cursor.execute(
            "INSERT INTO refreshes (name) VALUES (%s)"
            " ON DUPLICATE KEY UPDATE requested = requested + 1, attempts = 0",
            (name,),
        )
        # endif


def run_pending_refreshes(db, work, prefix=""):
    """Run this on a schedule. A name that fails stays pending, and does not hold up the others."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT name FROM refreshes WHERE requested > completed")
        # if postgresql
        names = [name for (name,) in cursor.fetchall()]
        # else
        names = [name.decode() for (name,) in cursor.fetchall()]
        # endif
    errors = []
    for name in names:
        if not name.startswith(prefix):
            continue  # It belongs to another kind of job.
        try:
            refresh_if_requested(db, name, work)
        except Exception as error:
            errors.append(error)
    if errors:
        raise errors[0]


def refresh_if_requested(db, name, work):
    """Return True if `work` ran. It must load the current data."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if postgresql
    acquire = "SELECT pg_try_advisory_lock(hashtextextended(%s, 0))"
    release = "SELECT pg_advisory_unlock(hashtextextended(%s, 0))"
    # else
    # Lock names are server-wide, and MySQL limits them to 64 characters.
    acquire = "SELECT GET_LOCK(SHA2(CONCAT(DATABASE(), ':', %s), 256), 0)"
    release = "SELECT RELEASE_LOCK(SHA2(CONCAT(DATABASE(), ':', %s), 256))"
    # endif
    with closing(db.cursor()) as cursor:
        cursor.execute(acquire, (f"refresh:{name}",))
        if not cursor.fetchone()[0]:
            return False  # Another worker is running. The request stays in the table.
        try:
            cursor.execute(
                "SELECT requested, attempts, attempted_at FROM refreshes"
                " WHERE name = %s AND requested > completed",
                (name,),
            )
            if (row := cursor.fetchone()) is None:
                return False
            (seen, attempts, attempted_at), now = row, int(time.time())
            if attempts >= len(REFRESH_DELAYS) or attempted_at + REFRESH_DELAYS[attempts] > now:
                return False
            cursor.execute(
                "UPDATE refreshes SET attempts = attempts + 1, attempted_at = %s WHERE name = %s",
                (now, name),
            )
            call_or_raise(work, name)  # Your job, which loads the current data.
            # A change during the work has raised `requested` beyond `seen`, so it stays pending.
            cursor.execute("UPDATE refreshes SET completed = %s WHERE name = %s", (seen, name))
            return True
        finally:
            cursor.execute(release, (f"refresh:{name}",))
