from django.db import IntegrityError, transaction
from django.db.models import F

# if refund
from .models import Payment, ProcessedEvent, Refund

# else
from .models import ProcessedEvent, Wallet

# endif


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
# if refund
@transaction.atomic
def book_refund(refund_id, payment_id, cents):
    """Return False for a duplicate. The ID and the changes commit together."""
    operation_id = f"refund:{refund_id}"
    try:
        with transaction.atomic():  # A concurrent duplicate waits here for the first to commit.
            ProcessedEvent.objects.create(event_id=operation_id)
    except IntegrityError:
        return False
    # Only the first call with this ID gets here. Make all your database changes here.
    # To give up, raise. A return would commit the ID, and the retry would be skipped.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif
    # Add with F(), because another refund can change the total concurrently.
    payment = Payment.objects.filter(pk=payment_id)
    if not payment.update(refunded_cents=F("refunded_cents") + cents):
        raise Payment.DoesNotExist("No such payment.")  # Rolls back the ID too.
    Refund.objects.create(provider_id=refund_id, payment_id=payment_id, cents=cents)
    if transaction.get_rollback():  # Django would roll back silently.
        raise RuntimeError("Nothing was saved. Catch database errors outside an atomic block.")
    return True


# else
@transaction.atomic
def credit_wallet(operation_id, wallet_id, cents):
    """Return False for a duplicate. The ID and the changes commit together."""
    try:
        with transaction.atomic():  # A concurrent duplicate waits here for the first to commit.
            ProcessedEvent.objects.create(event_id=operation_id)
    except IntegrityError:
        return False
    # Only the first call with this ID gets here. Make all your database changes here.
    # To give up, raise. A return would commit the ID, and the retry would be skipped.
    # if mysql mariadb
    # if companion
    # {{lock_parents}}
    # else
    # {{lock_parents}}
    # endif
    # endif
    # Add with F(), because calls with other IDs run concurrently.
    if not Wallet.objects.filter(pk=wallet_id).update(balance=F("balance") + cents):
        raise Wallet.DoesNotExist("No such wallet.")  # Rolls back the ID too.
    if transaction.get_rollback():  # Django would roll back silently.
        raise RuntimeError("Nothing was saved. Catch database errors outside an atomic block.")
    return True


# endif
# supporting code


@transaction.atomic
def process_once(operation_id, work):
    """The same for any other change. Return False for a duplicate."""
    try:
        with transaction.atomic():  # A concurrent duplicate waits here for the first to commit.
            ProcessedEvent.objects.create(event_id=operation_id)
    except IntegrityError:
        return False
    if work() is False:  # Roll back the ID, or a retry would look like a success.
        raise OperationRejected(f"Operation {operation_id} was rejected.")
    if transaction.get_rollback():  # Django would roll back silently.
        raise RuntimeError("Nothing was saved. Catch database errors outside an atomic block.")
    return True


class OperationRejected(Exception):
    pass
