from django.db import transaction

from .models import Coupon, Redemption


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, use non_atomic_requests on the view.
def redeem_coupon(coupon_id, customer_id, order_id, save):
    """For example: redeem_coupon(coupon.pk, user.pk, order.pk, save=order.apply_discount)"""
    coupon = Coupon.objects.select_for_update().get(pk=coupon_id)  # Other orders wait here.
    uses = Redemption.objects.using("default").filter(coupon=coupon, customer_id=customer_id)
    if uses.filter(order_id=order_id).exists():
        return "already_redeemed"  # Show the stored order, and create no other.
    if uses.count() >= coupon.max_per_customer:
        return "customer_limit"
    if coupon.max_uses is not None and coupon.used >= coupon.max_uses:
        return "used_up"
    coupon.used += 1
    coupon.save()
    Redemption.objects.create(coupon=coupon, customer_id=customer_id, order_id=order_id)
    # if mysql mariadb
    # {{lock_parents}}
    # endif
    if save() is False or transaction.get_rollback():  # Stores the discounted order.
        raise RuntimeError("The order was not saved.")
    return "redeemed"


# supporting code
@transaction.atomic(durable=True)
def cancel_redemption(coupon_id, customer_id, order_id, cancel):
    """Give the use back if `cancel` returns True, which means that it cancelled the order."""
    coupon = Coupon._base_manager.select_for_update().get(pk=coupon_id)  # Even if soft-deleted.
    use = Redemption.objects.filter(coupon=coupon, customer_id=customer_id, order_id=order_id)
    deleted, _ = use.delete()
    if not deleted:
        return  # This is a retry.
    coupon.used -= 1
    coupon.save()
    if cancel() is not True or transaction.get_rollback():
        raise RuntimeError("The order was not cancelled, so it keeps the coupon.")
