import logging
import time

from django.db import transaction
from django.db.models import F

from .models import Payout, Wallet

RETRY_WINDOW_SECONDS = 7200  # 2 hours. The provider must remember keys for longer.


def pay_out(payout_id, wallet_id, cents, send, seen_balance=None):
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
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        values = {"wallet_id": wallet_id, "cents": cents, "created_at": int(time.time())}
        payout, created = Payout.objects.get_or_create(pk=str(payout_id), defaults=values)
        enough = Wallet.objects.filter(pk=wallet_id, balance__gte=cents)
        if seen_balance is not None:
            enough = enough.filter(balance=seen_balance)
        if created and not enough.update(balance=F("balance") - cents):
            payout.status = "refused"  # Too little is left, or the form is outdated.
            payout.save()
    if (str(payout.wallet_id), payout.cents) != (str(wallet_id), cents):
        raise ValueError(f"The ID {payout_id} was used for a different payout.")
    if payout.status != "pending":
        return payout.status
    if time.time() - payout.created_at > RETRY_WINDOW_SECONDS:
        raise RuntimeError(f"The key {payout_id} may have expired. Check with the provider.")
    # Your call, with idempotency_key=payout.pk.
    return settle_payout(payout.pk, send(payout.pk, wallet_id, cents))


@transaction.atomic(durable=True)
def settle_payout(payout_id, outcome):
    """Call this from the provider's webhook too. It credits a rejection back once."""
    stages = ["pending", "submitted", "paid", "rejected"]  # It can still fail after it was paid.
    if outcome not in stages[1:]:
        raise ValueError('The outcome must be "submitted", "paid" or "rejected".')
    payout = Payout.objects.select_for_update().get(pk=payout_id)
    if payout.status in stages[: stages.index(outcome)]:
        payout.status = outcome
        payout.save()
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if outcome == "submitted":
            ...  # Once, if the provider reports this stage: record that it is under way.
        elif outcome == "paid":
            ...  # Once: record that it was paid, and make your other database changes here.
        else:  # Give the amount back, even to a soft-deleted row.
            wallet = Wallet._base_manager.filter(pk=payout.wallet_id)
            wallet.update(balance=F("balance") + payout.cents)
            # Once: record the rejection. If your own record says paid, undo those changes.
    return payout.status


# supporting code


def resume_payouts(send):
    """Run this every five minutes, and alert a person to the IDs that it returns.

    If one is still "pending" after 2 hours, they ask the provider and call settle_payout().
    """
    unresolved = []
    for payout in Payout.objects.filter(status="pending"):
        try:
            if is_due(payout.created_at):
                pay_out(payout.pk, payout.wallet_id, payout.cents, send)
        except Exception:
            logging.exception("Payout %r stays pending.", payout.pk)
            unresolved.append(payout.pk)
    return unresolved


def is_due(created_at):
    """Back off: a run every five minutes resends four times. An expired key is logged, not sent."""
    minutes = (time.time() - created_at) // 300 * 5
    return minutes in (5, 15, 40, 110) or time.time() - created_at > RETRY_WINDOW_SECONDS
