from django.db import transaction

from .models import Cart

CALCULATION_ATTEMPTS = 5


def update_cart(cart_id, calculate):
    """`calculate(contents)` is your slow work, and returns the result."""
    for _ in range(CALCULATION_ATTEMPTS):
        with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use @non_atomic_requests.
            before = Cart.objects.using("default").get(pk=cart_id)  # Never a replica.
        result = calculate(before.contents)  # The slow work holds no lock.
        if result is False:
            raise RuntimeError("The calculation failed, so nothing was saved.")
        with transaction.atomic():
            cart = Cart.objects.select_for_update().get(pk=cart_id)
            if cart.contents != before.contents:
                continue  # The input has changed, so calculate again.
            cart.result = result
            cart.save(update_fields=["result"])  # Add any auto_now field.
            # Make your other checks and writes here. Raise an exception to undo them all.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            # {{send_after_commit}}
            return
    raise RuntimeError(f"Cart {cart_id} keeps changing. Nothing was saved, so retry later.")
