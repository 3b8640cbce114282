import requests
from django.conf import settings
from django.db import transaction

from .models import Order


def place_order(order_id, details):
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use @non_atomic_requests.
        order = Order.objects.create(pk=order_id, details=details)
        # Make the order's other changes here.
    # Other connections can see the order now, so call the provider or queue the task.
    # If that fails, the order is already saved, so retry only this line.
    requests.post(settings.PROVIDER_URL, json={"order_id": order.pk}, timeout=30).raise_for_status()


def handle_order_message(order_id, process):
    """Acknowledge the job or webhook unless this raises. `process` returns False if it fails."""
    with transaction.atomic(durable=True):  # An outer transaction's snapshot could hide the row.
        order = Order.objects.using("default").filter(pk=order_id).first()  # Never from a replica.
    if order is None:  # get_object_or_404() would answer 404, not 500.
        raise LookupError(f"Order {order_id} was not found. Retry later.")
    if process(order_id, order.details) is False:  # Two deliveries can run this at once.
        raise RuntimeError(f"Order {order_id} was not processed. Retry later.")
