from django.db import transaction
from django.db.models import Q

from .models import User


# For example: customer_id_for(user.pk, lambda key: stripe.Customer.create(idempotency_key=key).id)
def customer_id_for(user_id, create):
    row = User.objects.using("default").filter(pk=user_id)  # Never a replica.
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        if stored := row.get().customer_id:
            return stored
    created = create(f"customer-for-user-{user_id}")  # Every request sends the same key.
    if not isinstance(created, str) or not created:
        raise TypeError("create() must return the provider's ID as a string.")
    row.filter(Q(customer_id=None) | Q(customer_id="")).update(customer_id=created)
    return row.get().customer_id  # The first ID that was stored wins.
