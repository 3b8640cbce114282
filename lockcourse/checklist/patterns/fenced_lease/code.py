# if wait
import random
import time

# endif
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import transaction

TTL_SECONDS = 60  # Longer than the longest gap between two fenced writes.
# if wait
WAIT_SECONDS = 10
# elif requeue
RETRY_SECONDS = 15
# endif
# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
LEASE_NOW = "FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))"
# elif sqlite
LEASE_NOW = "unixepoch()"  # Requires SQLite 3.38.
# else
LEASE_NOW = "UNIX_TIMESTAMP()"
# endif


def run_with_lease(
    db,
    name,
    work,
    # if requeue
    job,
    # endif
):
    """Return True if `work` ran. It receives the token, and must write with fenced_write()."""
    # if wait
    deadline = time.monotonic() + WAIT_SECONDS
    while not (token := acquire_lease(db, name)):
        if time.monotonic() >= deadline:
            raise TimeoutError(f"{name} is still locked.")
        time.sleep(random.uniform(0.1, 0.3))
    # else
    if not (token := acquire_lease(db, name)):
        # if requeue
        job.requeue(RETRY_SECONDS)  # Keep the message, because the holder may crash.
        # endif
        return False
    # endif
    try:
        if work(token) is False:
            raise RuntimeError(f"The work on {name} failed.")
    finally:
        with closing(db.cursor()) as cursor:
            cursor.execute(
                "UPDATE leases SET expires_at = 0 WHERE name = %s AND token = %s",
                (name, token),
            )
    # if requeue
    job.acknowledge()
    # endif
    return True


def acquire_lease(db, name):
    """Return a new fencing token, or None if the lease is held."""
    with transaction(db) as cursor:
        # if mysql mariadb
        cursor.execute(
            "INSERT INTO leases (name) VALUES (%s) ON DUPLICATE KEY UPDATE name = name",
            (name,),
        )
        # else
        cursor.execute("INSERT INTO leases (name) VALUES (%s) ON CONFLICT DO NOTHING", (name,))
        # endif
        cursor.execute(
            f"UPDATE leases SET token = token + 1, expires_at = {LEASE_NOW} + %s"
            f" WHERE name = %s AND expires_at <= {LEASE_NOW}",
            (TTL_SECONDS, name),
        )
        if cursor.rowcount == 0:
            return None
        cursor.execute("SELECT token FROM leases WHERE name = %s", (name,))
        return cursor.fetchone()[0]


def fenced_write(db, name, token, write):
    """Renew the lease. `write` runs in the same transaction, and must write through `db`."""
    with transaction(db) as cursor:
        cursor.execute(
            f"UPDATE leases SET expires_at = {LEASE_NOW} + %s, renewals = renewals + 1"
            " WHERE name = %s AND token = %s AND expires_at > 0",
            (TTL_SECONDS, name, token),
        )
        if cursor.rowcount == 0:
            raise RuntimeError(f"The lease on {name} was lost. Stop this run.")
        # write() saves your batch. The lease's row stays locked, so no takeover can intervene.
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if (result := write()) is False:
            raise RuntimeError("The write failed, so it was rolled back.")
        return result
