import logging
import time

from django.db import transaction
from django.db.models import F

from .models import Payout, Wallet

RETRY_WINDOW_SECONDS = 7200  # 2 hours. The provider must remember keys for longer.


def pay_out(payout_id, wallet_id, cents, send, seen_balance=None):
    """`seen_balance` is the number of cents that the form showed."""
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
    # Your call, with idempotency_key=payout.pk. It raises if it does not know the outcome.
    return settle_payout(payout.pk, send(payout.pk, wallet_id, cents))


@transaction.atomic(durable=True)
def settle_payout(payout_id, outcome):
    stages = ["pending", "submitted", "paid", "rejected"]  # It can still fail after it was paid.
    if outcome not in stages[1:]:
        raise ValueError('The outcome must be "submitted", "paid" or "rejected".')
    payout = Payout.objects.select_for_update().get(pk=payout_id)
    if payout.status in stages[: stages.index(outcome)]:
        payout.status = outcome
        payout.save()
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
    """Schedule this. Return the IDs that stay pending, because of an error or an expired key."""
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
