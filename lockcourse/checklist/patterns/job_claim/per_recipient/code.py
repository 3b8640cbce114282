import logging
import sys
import time
from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import UnclearResult, call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

CLAIM_SECONDS = 600  # Much longer than the timeout of `send`.
MAX_ATTEMPTS = 7  # The last one comes after 26 hours.
MAX_RETRY_SECONDS = 36000


def send_to_each(db, occasion, recipient_ids, send):
    """`send(occasion, recipient_id)` sends one message, and returns the mailer's result.

    A retry can come a day later, so it must skip a deleted or cancelled message, and return True.
    """
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    recipient_ids = list(recipient_ids)
    for recipient_id in recipient_ids:  # Record everyone first, for resume_messages().
        record_message(db, occasion, recipient_id)
    for recipient_id in recipient_ids:
        if not claim_recorded(db, occasion, recipient_id):
            continue  # It has been sent, or another run is sending it.
        try:
            call_or_raise(send, occasion, recipient_id)
        except Exception as error:
            mark_failed(db, occasion, recipient_id, error)  # Logs it, and delays the retry.
            continue
        mark_sent(db, occasion, recipient_id)  # Sets sent_at now, not at the end of the run.


def claim_recorded(db, occasion, recipient_id):
    now = int(time.time())
    with transaction(db) as cursor:
        cursor.execute(
            # The attempt counts as a failure until it succeeds, so that crashes count too.
            "UPDATE mailings SET claimed_until = %s, failures = failures + 1"
            " WHERE occasion = %s AND recipient_id = %s"
            " AND sent_at IS NULL AND claimed_until <= %s AND failures < %s",
            (now + CLAIM_SECONDS, occasion, recipient_id, now, MAX_ATTEMPTS),
        )
        return cursor.rowcount == 1


# supporting code


def record_message(db, occasion, recipient_id):
    insert = (
        "INSERT INTO mailings (occasion, recipient_id) VALUES (%s, %s)"
        # if mysql mariadb
        " ON DUPLICATE KEY UPDATE occasion = occasion"
        # else
        " ON CONFLICT DO NOTHING"
        # endif
    )
    with closing(db.cursor()) as cursor:
        cursor.execute(insert, (occasion, recipient_id))


def claim_message(db, occasion, recipient_id):
    """Record and claim a single message that you send yourself."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    record_message(db, occasion, recipient_id)
    return claim_recorded(db, occasion, recipient_id)


def mark_sent(db, occasion, recipient_id):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE mailings SET sent_at = %s WHERE occasion = %s AND recipient_id = %s",
            (int(time.time()), occasion, recipient_id),
        )


def mark_failed(db, occasion, recipient_id, error):
    """Triple the delay after each failure. Park a message that may have been delivered."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT failures FROM mailings WHERE occasion = %s AND recipient_id = %s",
            (occasion, recipient_id),
        )
        delay = min(CLAIM_SECONDS * 3 ** max(cursor.fetchone()[0] - 1, 0), MAX_RETRY_SECONDS)
        until, outcome = int(time.time()) + delay, "failed"
        if isinstance(error, UnclearResult):
            until, outcome = sys.maxsize, "is parked"
        cursor.execute(
            "UPDATE mailings SET claimed_until = %s WHERE occasion = %s AND recipient_id = %s",
            (until, occasion, recipient_id),
        )
    logging.exception("%s for %s %s.", occasion, recipient_id, outcome)


def resume_messages(db, prefix, send):
    """Schedule this for each kind of occasion, such as "reminder:", to retry unsent messages.

    It gives up after a day, so alert on rows that stay unsent.
    """
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT occasion, recipient_id FROM mailings WHERE sent_at IS NULL")
        unsent = cursor.fetchall()
    for occasion, recipient_id in unsent:
        # if mysql mariadb
        occasion = occasion.decode()
        # endif
        if occasion.startswith(prefix):
            send_to_each(db, occasion, [recipient_id], send)
