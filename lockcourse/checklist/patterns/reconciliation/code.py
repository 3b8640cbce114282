import time
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction

# Must exceed a worker's maximum run time plus the provider's processing and search delay.
SETTLE_SECONDS = 3600


def record_request(db, reference, payload):
    """Call this in the same transaction as your change. A retry keeps the first payload."""
    insert = (
        "INSERT INTO external_requests (reference, payload) VALUES (%s, %s)"
        # if mysql mariadb
        " ON DUPLICATE KEY UPDATE reference = reference"
        # else
        " ON CONFLICT (reference) DO NOTHING"
        # endif
    )
    with closing(db.cursor()) as cursor:
        cursor.execute(insert, (reference, payload))


def send_or_reconcile(db, reference, provider):
    """Return "done" or "requeue". Requeue after an exception too.

    `provider.send` raises unless it succeeds, and must not retry by itself.
    `provider.exists` returns False only for a definite "not found", and raises on errors.
    """
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT payload, status, attempts, retry_at FROM external_requests"
            " WHERE reference = %s",
            (reference,),
        )
        row = cursor.fetchone()
        if row is None:
            raise LookupError(f"Record request {reference} before sending it.")
        payload, status, attempts, retry_at = row
        if status == "done":
            return "done"
        # begin excerpt
        settled = time.time() >= retry_at  # Read the clock before the lookup.
        if attempts == 0 or not provider.exists(reference):
            if not settled:
                return "requeue"  # The previous attempt may still arrive.
            cursor.execute(
                "UPDATE external_requests SET attempts = attempts + 1, retry_at = %s"
                " WHERE reference = %s AND attempts = %s AND status = 'pending'",
                (int(time.time()) + SETTLE_SECONDS, reference, attempts),
            )
            if cursor.rowcount == 0:
                return "requeue"  # Another worker claimed this attempt.
            if in_transaction(db):
                raise RuntimeError("Use a connection in autocommit mode.")
            provider.send(reference, payload)
        # end excerpt
        cursor.execute(
            "UPDATE external_requests SET status = 'done' WHERE reference = %s", (reference,)
        )
        return "done"


def pending_requests(db):
    """Return the references for a scheduled job to pass to `send_or_reconcile`."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT reference FROM external_requests WHERE status = 'pending'")
        # if mysql mariadb
        return [reference.decode() for (reference,) in cursor.fetchall()]
        # else
        return [reference for (reference,) in cursor.fetchall()]
        # endif
