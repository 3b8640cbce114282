import logging
import time
from contextlib import closing
from uuid import UUID

from lockcourse.checklist.code.includes.transaction import transaction

RETRY_WINDOW_SECONDS = 7200  # 2 hours. The provider must remember keys for longer.


def pay_out(db, payout_id, wallet_id, cents, send, seen_balance=None):
    """Return "submitted", "paid", "rejected" (by the provider) or "refused" (not debited).

    `send(key, wallet_id, cents)` returns one of the first three, and raises if it does not know, as
    after a timeout. wallets.balance is in cents. `seen_balance` is its value when the form was
    opened.

    Schedule resume_payouts(). It resends a "pending" request even if you cancel your own record, so
    until the outcome is known, never cancel one or repeat it under a new ID.
    """
    # {{finished_later}}
    # So make your own writes in settle_payout(), which has a comment for each outcome.

    if cents <= 0 or cents % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    payout_id = str(payout_id) if isinstance(payout_id, (int, UUID)) else payout_id
    # Run this outside any other transaction, including Django's ATOMIC_REQUESTS.
    with transaction(db) as cursor:
        record_payout(cursor, payout_id, wallet_id, cents)  # Inserts it as "new", once per ID.
        if change_status(cursor, payout_id, "new", "pending"):  # False for a repeated ID.
            cursor.execute(
                "UPDATE wallets SET balance = balance - %s"
                " WHERE id = %s AND balance >= %s AND balance = COALESCE(%s, balance)",
                (cents, wallet_id, cents, seen_balance),
            )
            if cursor.rowcount == 0:
                change_status(cursor, payout_id, "pending", "refused")
    status = payout_status(db, payout_id, wallet_id, cents)  # Raises if expired or changed.
    if status == "pending":  # The debit is committed. Every retry sends the same key.
        # send() puts it in the Idempotency-Key header (PayPal-Request-Id for PayPal).
        status = settle_payout(db, payout_id, send(payout_id, wallet_id, cents))
    return status


# supporting code

# The statuses that each outcome may replace. A payout can still fail after it was paid.
REPLACES = {
    "submitted": ["pending"],
    "paid": ["pending", "submitted"],
    "rejected": ["pending", "submitted", "paid"],
}


def record_payout(cursor, payout_id, wallet_id, cents):
    insert = (
        "INSERT INTO payouts (id, wallet_id, cents, created_at) VALUES (%s, %s, %s, %s)"
        # if mysql mariadb
        " ON DUPLICATE KEY UPDATE id = id"
        # else
        " ON CONFLICT (id) DO NOTHING"
        # endif
    )
    cursor.execute(insert, (payout_id, wallet_id, cents, int(time.time())))


def change_status(cursor, payout_id, old, new):
    cursor.execute(
        "UPDATE payouts SET status = %s WHERE id = %s AND status = %s", (new, payout_id, old)
    )
    return cursor.rowcount == 1


def payout_status(db, payout_id, wallet_id, cents):
    """Raise if it would be unsafe to send this payout."""
    stored_wallet, stored_cents, status, created_at = read_payout(db, payout_id)
    if (str(stored_wallet), stored_cents) != (str(wallet_id), cents):
        raise ValueError(f"The ID {payout_id} was used for a different payout.")
    if status == "pending" and time.time() - created_at > RETRY_WINDOW_SECONDS:
        raise RuntimeError(f"The key {payout_id} may have expired. Check with the provider.")
    return status


def settle_payout(db, payout_id, outcome):
    """Call this from the provider's webhook too. It credits a rejection back once."""
    if not isinstance(outcome, str) or outcome not in REPLACES:
        raise ValueError('The outcome must be "submitted", "paid" or "rejected".')
    payout_id = str(payout_id) if isinstance(payout_id, (int, UUID)) else payout_id
    wallet_id, cents, _, _ = read_payout(db, payout_id)
    with transaction(db) as cursor:
        changed = any(change_status(cursor, payout_id, old, outcome) for old in REPLACES[outcome])
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if changed and outcome == "submitted":
            ...  # Once, if the provider reports this stage: record that it is under way.
        elif changed and outcome == "paid":
            ...  # Once: record that it was paid, and make your other database changes here.
        elif changed:
            cursor.execute(
                "UPDATE wallets SET balance = balance + %s WHERE id = %s", (cents, wallet_id)
            )
            # Once: record the rejection. If your own record says paid, undo those changes.
    return read_payout(db, payout_id)[2]


def read_payout(db, payout_id):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT wallet_id, cents, status, created_at FROM payouts WHERE id = %s", (payout_id,)
        )
        payout = cursor.fetchone()
    if payout is None:
        raise LookupError(f"There is no payout {payout_id}.")
    return payout


def resume_payouts(db, send):
    """Run this every five minutes, and alert a person to the IDs that it returns.

    If one is still "pending" after 2 hours, they ask the provider and call settle_payout().
    """
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT id, wallet_id, cents, created_at FROM payouts WHERE status = 'pending'"
        )
        due = [row for row in cursor.fetchall() if is_due(row[3])]
    unresolved = []
    for payout_id, wallet_id, cents, _ in due:
        # if mysql mariadb
        payout_id = payout_id.decode()
        # endif
        try:
            pay_out(db, payout_id, wallet_id, cents, send)
        except Exception:
            logging.exception("Payout %r stays pending.", payout_id)
            unresolved.append(payout_id)
    return unresolved


def is_due(created_at):
    """Back off: a run every five minutes resends four times. An expired key is logged, not sent."""
    minutes = (time.time() - created_at) // 300 * 5
    return minutes in (5, 15, 40, 110) or time.time() - created_at > RETRY_WINDOW_SECONDS
