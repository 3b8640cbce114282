from django.db import transaction

from .models import Ledger, Wallet


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, use non_atomic_requests on the view.
def debit(wallet_id, operation_id, amount, seen_balance=None):
    """Return False if it is refused. `seen_balance` is what the form showed, if there is one."""
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    wallet = Wallet.objects.select_for_update().get(pk=wallet_id)  # Other debits wait here.
    if not isinstance(wallet.balance, int):
        raise TypeError("The column balance must hold whole cents or points.")
    entries = Ledger.objects.using("default").filter(wallet_id=wallet_id)  # Never a replica.
    if earlier := entries.filter(operation_id=operation_id).first():  # A retry succeeds too.
        if earlier.amount != -amount:
            raise ValueError("A different amount needs a new operation ID.")
        return not entries.filter(operation_id=f"reversal:{operation_id}").exists()
    is_outdated = seen_balance is not None and int(seen_balance) != wallet.balance
    if wallet.balance < amount or is_outdated:
        return False
    wallet.balance -= amount
    wallet.save()
    Ledger.objects.create(wallet_id=wallet_id, operation_id=operation_id, amount=-amount)
    # {{once_here}}
    # if mysql mariadb
    # {{lock_parents}}
    # endif
    if transaction.get_rollback():  # Django would roll back silently.
        raise RuntimeError("Nothing was saved, because a database error was caught.")
    return True


# if reversal
# separate code
@transaction.atomic
def reverse_debit(wallet_id, operation_id):
    """Credit a debit back once. This also works inside your transaction."""
    wallet = Wallet._base_manager.select_for_update().get(pk=wallet_id)  # Even if soft-deleted.
    entry = Ledger.objects.using("default").get(wallet_id=wallet_id, operation_id=operation_id)
    _, created = Ledger.objects.get_or_create(
        wallet_id=wallet_id, operation_id=f"reversal:{operation_id}", amount=-entry.amount
    )
    if created:
        wallet.balance -= entry.amount
        wallet.save()


# endif
