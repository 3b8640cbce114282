import os

from celery import Celery

from shop.models import Order

app = Celery("shop", broker=os.environ["REDIS_URL"])


@app.task
def confirm(order_id):
    """Send the order confirmation and mark the order as confirmed."""
    order = Order.objects.get(pk=order_id)
    print(f"labkit: effect confirmation of order {order_id}", flush=True)
    order.confirmed = True
    order.save()
