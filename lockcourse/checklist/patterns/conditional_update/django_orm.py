from django.db import transaction

# if quota
from django.db.models import F

from .models import UsageCount

# elif coupon
from django.db.models import F, Q

from .models import Coupon

# elif locked_model
from .models import Product

# else
from django.db.models import F

from .models import Product

# endif


# if quota
def take_allowance(user_id, period, amount, allowance):
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    with transaction.atomic(durable=True):  # With ATOMIC_REQUESTS, use non_atomic_requests.
        usage, _ = UsageCount.objects.get_or_create(user_id=user_id, period_key=period)
    within_limit = UsageCount.objects.filter(pk=usage.pk, used__lte=allowance - amount)
    return within_limit.update(used=F("used") + amount) == 1  # False: refuse the request.


# elif coupon
@transaction.atomic
def use_coupon(coupon_id, amount):
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    fits = Q(max_uses=None) | Q(max_uses__gte=F("used") + amount)
    counted = Coupon.objects.filter(fits, pk=coupon_id).update(used=F("used") + amount) == 1
    if counted:
        ...  # Insert any rows that must commit with this use here.
    return counted  # False: refuse the discount.


# elif locked_model
# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic
def take_stock(product_id, quantity):
    if quantity < 1 or quantity % 1:  # The database would round a fraction.
        raise ValueError("The quantity must be a positive whole number.")
    product = Product.objects.select_for_update().get(pk=product_id)  # Other orders wait here.
    if product.stock < quantity:
        return False
    product.stock -= quantity
    product.save()
    # Insert any rows that must commit with this subtraction here.
    return True


# else
@transaction.atomic
def take_stock(product_id, quantity):
    if quantity < 1 or quantity % 1:  # The database would round a fraction.
        raise ValueError("The quantity must be a positive whole number.")
    enough = Product.objects.filter(pk=product_id, stock__gte=quantity)
    taken = enough.update(stock=F("stock") - quantity) == 1
    if taken:
        ...  # Insert any rows that must commit with this subtraction here.
    return taken  # False: too little is left, so refuse the request.


# endif
