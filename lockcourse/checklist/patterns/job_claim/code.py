import secrets
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

CLAIM_SECONDS = 300  # Longer than the slowest job.
MAX_CLAIM_ATTEMPTS = 5
# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
CLAIM_NOW = "FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))"
# elif sqlite
CLAIM_NOW = "unixepoch()"  # Requires SQLite 3.38.
# else
CLAIM_NOW = "UNIX_TIMESTAMP()"
# endif


def run_claimed(db, key, work, save):
    """Return "done" or "busy". Retry "busy" until after the deadline, as its holder may crash.

    Schedule a task that queues abandoned_claims() again, and alerts on failed_claims().

    `save` must write through `db`. Either callback fails by raising or by returning False.
    """
    # The work can run twice, so change the database only in `save`, and give any output file a
    # random name.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    token = secrets.token_hex(16)
    with closing(db.cursor()) as cursor:
        # if mysql mariadb
        cursor.execute(
            "INSERT INTO job_claims (job_key) VALUES (%s)"
            " ON DUPLICATE KEY UPDATE job_key = job_key",
            (key,),
        )
        # else
        cursor.execute(
            "INSERT INTO job_claims (job_key) VALUES (%s) ON CONFLICT DO NOTHING",
            (key,),
        )
        # endif
        cursor.execute(
            "UPDATE job_claims SET token = %s, attempts = attempts + 1,"
            f" expires_at = {CLAIM_NOW} + %s"
            f" WHERE job_key = %s AND done = 0 AND expires_at <= {CLAIM_NOW}",
            (token, CLAIM_SECONDS, key),
        )
        if cursor.rowcount == 1:
            result = work()  # No transaction is open during the slow part.
            if result is False:
                raise RuntimeError(f"The job {key} failed.")
            complete_claim(db, key, token, lambda: save(result))
        cursor.execute("SELECT done FROM job_claims WHERE job_key = %s", (key,))
        return "done" if cursor.fetchone()[0] else "busy"


def complete_claim(db, key, owner_token, save):
    """Run `save` unless another worker has taken over the claim."""
    with transaction(db) as cursor:
        cursor.execute(
            "UPDATE job_claims SET done = 1 WHERE job_key = %s AND token = %s",
            (key, owner_token),
        )
        if cursor.rowcount == 1 and save() is False:
            raise RuntimeError(f"The result of {key} was not saved.")


# supporting code


def abandoned_claims(db):
    """Return the keys whose jobs a scheduled task should queue again. Each retry waits longer."""
    is_due = f"expires_at + (attempts - 1) * 600 <= {CLAIM_NOW}"
    return expired_claims(db, f"{is_due} AND attempts < {MAX_CLAIM_ATTEMPTS}")


def failed_claims(db):
    """Alert a person to these keys. Their jobs keep failing, and are no longer queued again."""
    return expired_claims(db, f"attempts >= {MAX_CLAIM_ATTEMPTS}")


def expired_claims(db, condition):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            f"SELECT job_key FROM job_claims WHERE done = 0 AND {condition}"
            f" AND expires_at <= {CLAIM_NOW}"
        )
        # if mysql mariadb
        return [row[0].decode() for row in cursor.fetchall()]
        # else
        return [row[0] for row in cursor.fetchall()]
        # endif
