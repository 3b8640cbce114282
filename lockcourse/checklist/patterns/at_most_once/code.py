# if direct
# else
import logging

# endif
import time
from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction


# if direct
def claim_and_send(db, client, delivery_id, payload):
    """Your call returns its mailer's or HTTP client's result, or else whether it succeeded."""
    if in_transaction(db):  # A rollback would undo the claim, but not the call.
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        try:
            cursor.execute(
                "INSERT INTO deliveries (id, payload, status, changed_at)"
                " VALUES (%s, %s, 'sending', %s)",
                (delivery_id, payload, int(time.time())),
            )
        except db.IntegrityError:
            cursor.execute("SELECT status FROM deliveries WHERE id = %s", (delivery_id,))
            if (row := cursor.fetchone()) is None:  # It was no duplicate.
                raise
            return "sent" if row[0] == "sent" else "unconfirmed"
        if in_transaction(db):
            raise RuntimeError("Use a connection in autocommit mode.")
        # Only one worker ever gets here. A crash or error leaves 'sending' for a person to check.
        # Send directly, with your client's retries turned off, because a retry or a queued send
        # bypasses the claim.
        call_or_raise(lambda: client.send(payload))  # Your mailer or HTTP client.
        # Save the reply and make your other database changes here, where no repeat runs them.
        # if mysql mariadb
        # Make those changes in one transaction.
        # if companion
        # {{lock_parents}}
        # else
        # {{lock_parents}}
        # endif
        # endif
        cursor.execute("UPDATE deliveries SET status = 'sent' WHERE id = %s", (delivery_id,))
        return "sent"


# else
def record_delivery(db, delivery_id, payload):
    """Call this first, in your change's transaction if there is one. A known ID changes nothing."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "INSERT INTO deliveries (id, payload, changed_at) VALUES (%s, %s, %s)"
            # if mysql mariadb
            " ON DUPLICATE KEY UPDATE id = id",
            # else
            " ON CONFLICT (id) DO NOTHING",
            # endif
            (delivery_id, payload, int(time.time())),
        )


def send_at_most_once(db, delivery_id, send):
    """`send(payload)` makes your call, and returns the mailer's or HTTP client's result.

    Send directly, with your client's retries turned off, because a retry or a queued send bypasses
    the claim.

    The scheduler sends a "pending" row even if you cancel your own record. So before you cancel or
    replace an unfinished call, as with a new checkout, set its status to "cancelled" where it is
    still "pending". If that changes no row, refuse, because the call may have been made.
    """
    # {{finished_later}}
    # So make your own writes in `send`, after your call.
    # if mysql mariadb
    # Make those changes in one transaction.
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT payload, status FROM deliveries WHERE id = %s", (delivery_id,))
        row = cursor.fetchone()
        if row is None:
            raise LookupError(f"Record delivery {delivery_id} before sending it.")
        payload, status = row
        cursor.execute(
            "UPDATE deliveries SET status = 'sending', changed_at = %s"
            " WHERE id = %s AND status = 'pending'",
            (int(time.time()), delivery_id),
        )
        if cursor.rowcount == 0:  # It was claimed before.
            return "sent" if status == "sent" else "unconfirmed"
        if in_transaction(db):
            raise RuntimeError("Use a connection in autocommit mode.")
        # Only one worker ever gets here.
        call_or_raise(send, payload)  # A crash or error leaves 'sending' for a person to check.
        cursor.execute("UPDATE deliveries SET status = 'sent' WHERE id = %s", (delivery_id,))
        return "sent"


# endif
# supporting code

STALLED_AFTER_SECONDS = 600


# if direct
# else
def resume_deliveries(db, prefix, send):
    """Schedule this for each kind of ID, unless a late call would do harm.

    It sends the rows left "pending" whose ID starts with `prefix`. Alert a person to the IDs that
    it returns, which are stuck in "sending". Never reset them automatically, because some went
    through.
    """
    for delivery_id, _ in stalled_deliveries(db):
        if not delivery_id.startswith(prefix):
            continue
        try:
            send_at_most_once(db, delivery_id, send)
        except Exception:
            logging.exception("Delivery %r failed.", delivery_id)
            break  # In an outage, every further row would get stuck in "sending" too.
    stalled = stalled_deliveries(db)
    others = [key for key, status in stalled if status == "pending" and not key.startswith(prefix)]
    if others:
        logging.error("Check that a job resumes IDs like %s. Never send them by hand.", others[0])
    return [key for key, status in stalled if status == "sending"]


# endif
def stalled_deliveries(db):
    """Alert on these (ID, status) pairs. "pending" was never sent, and "sending" needs a person."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT id, status FROM deliveries WHERE status IN ('pending', 'sending')"
            " AND changed_at <= %s",
            (int(time.time()) - STALLED_AFTER_SECONDS,),
        )
        # if mysql mariadb
        return [(key.decode(), status) for key, status in cursor.fetchall()]
        # else
        return cursor.fetchall()
        # endif
