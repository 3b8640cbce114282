import itertools
import logging
import time
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

# Must exceed a worker's maximum run time plus the provider's processing and search delay.
SETTLE_SECONDS = 3600
# if checkout
LOOKUP_SECONDS = 172800  # The provider's lookup must find a request for much longer than this.
# else
MAX_SENDS = 6  # The wait doubles after each, so they span 31 hours.
RESEND_SECONDS = 172800  # The provider's lookup must find a request for much longer than this.
# endif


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


def send_or_reconcile(db, reference, provider, on_result):
    """Return "done", "rejected" or "requeue". Requeue after an exception too.

    # if checkout
    `provider.send()` returns "done" or "rejected", which are final, or "pending". It must not
    retry. `provider.look_up()` returns the same, or "missing" for a definite "not found". If the
    lookup fails, it must raise, because "missing" allows another charge.

    Schedule resume_requests(). It never sends a charge, because the customer may have ordered
    again. One that is still missing after SETTLE_SECONDS becomes "rejected".
    Until the outcome is known, refuse the same customer's new checkout, or they can pay twice.
    Nobody repeats an automatic payment, so have your billing job retry it after a rejection.
    # else
    `provider.send()` returns "done" or "rejected", which are final, or "pending". It must not
    retry. If the request has been cancelled, it must raise before sending. Never return "rejected"
    for that, because an earlier attempt may have gone through.
    `provider.look_up()` returns the same, or "missing" for a definite "not found". If the lookup
    fails, it must raise, because "missing" sends the request again.

    Schedule resume_requests(). It can send the saved request days later, so until the outcome is
    known, refuse edits and replacements, such as the same customer's new checkout.
    # endif
    """
    # {{finished_later}}
    # So make your own writes in `on_result(outcome, reference, payload)`, which commits once with
    # the outcome, on the same connection.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif

    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    request = read_request(db, reference)
    if request is None:
        raise LookupError(f"Record request {reference} before sending it.")
    status, payload, attempts, retry_at = request
    if status != "pending":
        return status
    settled = time.time() >= retry_at  # Read the clock before the lookup.
    outcome = provider.look_up(reference) if attempts else "missing"
    # if checkout
    if not attempts:
        claimed = claim_attempt(db, reference, 0)
        outcome = provider.send(reference, payload) if claimed else "pending"
    elif outcome == "missing":
        if time.time() > retry_at + LOOKUP_SECONDS:
            raise RuntimeError(f"{reference} is too old to look up. Ask the provider.")
        outcome = "rejected" if settled else "pending"
    # else
    if outcome == "missing":
        if attempts >= MAX_SENDS or (attempts and time.time() > retry_at + RESEND_SECONDS):
            raise RuntimeError(f"{reference} is not sent again. Ask the provider.")
        if not settled or not claim_attempt(db, reference, attempts):
            return "requeue"  # Another attempt may still arrive.
        outcome = provider.send(reference, payload)
    # endif
    if outcome == "pending":
        return "requeue"
    if outcome not in ("done", "rejected"):
        raise RuntimeError(f"The outcome of {reference} is unknown.")
    with transaction(db) as cursor:
        cursor.execute(
            "UPDATE external_requests SET status = %s WHERE reference = %s AND status = 'pending'",
            (outcome, reference),
        )
        # Only one caller makes your database changes.
        if cursor.rowcount == 1 and on_result(outcome, reference, payload) is False:
            raise RuntimeError("on_result() returned False.")
    return read_request(db, reference)[0]  # Another worker may have stored its outcome first.


def claim_attempt(db, reference, attempts):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE external_requests SET attempts = attempts + 1, retry_at = %s"
            " WHERE reference = %s AND attempts = %s AND status = 'pending'",
            (int(time.time()) + SETTLE_SECONDS * 2**attempts, reference, attempts),
        )
        if in_transaction(db):
            raise RuntimeError("Use a connection in autocommit mode.")
        return cursor.rowcount == 1


# supporting code


def read_request(db, reference):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT status, payload, attempts, retry_at FROM external_requests"
            " WHERE reference = %s",
            (reference,),
        )
        return cursor.fetchone()


def attempt_reference(db, name):
    """Return the reference of the current attempt. Only a rejection starts a new one."""
    for attempt in itertools.count(1):
        reference = f"{name}-attempt-{attempt}"
        request = read_request(db, reference)
        if request is None or request[0] != "rejected":
            return reference


def resume_requests(db, prefix, provider, on_result):
    """Run this every five minutes for each kind of reference, such as "charge-".

    # if checkout
    It returns all that stay pending. Alert a person to those that it keeps returning.
    # else
    It returns all that stay pending. Alert a person to those that it keeps returning, because
    resending stops after MAX_SENDS attempts or a gap of two days. Never send one by hand.
    # endif
    """
    for reference in pending_requests(db):
        try:
            # if checkout
            _, _, attempts, _ = read_request(db, reference)
            if reference.startswith(prefix) and attempts:
                send_or_reconcile(db, reference, provider, on_result)
            # else
            if reference.startswith(prefix):
                send_or_reconcile(db, reference, provider, on_result)
            # endif
        except Exception:
            logging.exception("Request %r stays pending.", reference)
    return pending_requests(db)


def pending_requests(db):
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT reference FROM external_requests WHERE status = 'pending'")
        # if mysql mariadb
        return [reference.decode() for (reference,) in cursor.fetchall()]
        # else
        return [reference for (reference,) in cursor.fetchall()]
        # endif
