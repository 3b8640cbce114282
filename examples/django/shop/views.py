from django.db import transaction
from django.http import HttpResponse

from shop.models import Order
from shop.tasks import confirm


@transaction.atomic
def buy(request):
    """Bug: the task is queued before the commit, so it may not find the order."""
    order = Order.objects.create(item=request.POST["item"])
    confirm.delay(order.pk)
    return HttpResponse(status=201)


@transaction.atomic
def buy_then_confirm(request):
    """Fix: queue the task only after the transaction has committed."""
    order = Order.objects.create(item=request.POST["item"])
    transaction.on_commit(lambda: confirm.delay(order.pk))
    return HttpResponse(status=201)
