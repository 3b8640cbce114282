import logging
import secrets
import sys
import time
from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import UnclearResult, call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction


def add_to_outbox(db, payload):
    if not in_transaction(db):
        raise RuntimeError("Add the message in the same transaction as the change.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "INSERT INTO outbox (id, payload, due_at) VALUES (%s, %s, %s)",
            (secrets.token_hex(16), payload, int(time.time())),
        )


def relay_outbox(db, send):
    """Run this every minute. Its retries end, so alert on rows that stay in the table.

    `send(key, payload)` returns your mailer's or HTTP client's result.
    """
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT id, payload, attempts, due_at FROM outbox WHERE due_at <= %s"
            " ORDER BY due_at LIMIT 100",
            (int(time.time()),),
        )
        for message_id, payload, attempts, due_at in cursor.fetchall():
            if not may_send(attempts, due_at):
                park_message(cursor, message_id)  # Keeps it for a person to check.
                continue
            cursor.execute(
                "UPDATE outbox SET attempts = attempts + 1, due_at = %s"
                " WHERE id = %s AND attempts = %s",
                (next_attempt_at(attempts), message_id, attempts),
            )
            if cursor.rowcount == 0:
                continue  # Another relay claimed it.
            if in_transaction(db):
                raise RuntimeError("Use a connection in autocommit mode.")
            try:
                call_or_raise(send, message_id, payload)  # The ID is the idempotency key.
                cursor.execute("DELETE FROM outbox WHERE id = %s", (message_id,))
            except UnclearResult:
                park_message(cursor, message_id)  # It may have arrived.
            except Exception:
                logging.exception("Outbox message %r failed.", message_id)


# if keyed
def may_send(attempts, due_at):
    """Retry only on time, so that the provider has to remember a key for about two hours."""
    return attempts == 0 or (attempts < 5 and time.time() <= due_at + 600)  # For Stripe, 7.


# else
def may_send(attempts, due_at):
    return attempts < 8  # The last attempt comes after 25 hours.


# endif
# supporting code

OUTBOX_RETRY_SECONDS = 60  # Longer than the timeout of `send`.
OUTBOX_MAX_RETRY_SECONDS = 36000


def next_attempt_at(attempts):
    """The delay grows fourfold with each attempt, up to a limit."""
    return int(time.time()) + min(OUTBOX_RETRY_SECONDS * 4**attempts, OUTBOX_MAX_RETRY_SECONDS)


def park_message(cursor, message_id):
    cursor.execute("UPDATE outbox SET due_at = %s WHERE id = %s", (sys.maxsize, message_id))
    logging.error("Outbox message %r is parked.", message_id, exc_info=sys.exc_info()[1])
