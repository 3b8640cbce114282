"""An Oscar shop with default settings. Usage: python shop.py install|unlocked|locked"""

import os
import sys
from datetime import timedelta

import django
import oscar.defaults
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.db import transaction
from django.utils import timezone

settings.configure(
    **{name: value for name, value in vars(oscar.defaults).items() if name.isupper()},
    INSTALLED_APPS=[*oscar.INSTALLED_APPS, "sorl.thumbnail"],
    DATABASES={
        "default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    },
    HAYSTACK_CONNECTIONS={"default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}},
    EMAIL_BACKEND="django.core.mail.backends.dummy.EmailBackend",
    SECRET_KEY="benchmark",
    SITE_ID=1,
    TIME_ZONE="UTC",
)
django.setup()
User, Order, Voucher = map(apps.get_model, ["auth.User", "order.Order", "voucher.Voucher"])


def install():
    call_command("migrate", verbosity=0)
    for name in "AB":
        user = User.objects.create(username=name)
        Order.objects.create(number=name, user=user, total_incl_tax=10, total_excl_tax=10)
    Voucher.objects.create(
        name="Welcome",
        code="WELCOME",
        usage=Voucher.SINGLE_USE,
        start_datetime=timezone.now() - timedelta(days=1),
        end_datetime=timezone.now() + timedelta(days=30),
    )


def redeem(vouchers=Voucher.objects):
    order = Order.objects.get(number=os.environ.get("LABKIT_WORKER", "A"))
    voucher = vouchers.get(code="WELCOME")
    is_available, _ = voucher.is_available_to_user(order.user)
    if voucher.is_active() and is_available:
        voucher.record_usage(order, order.user)


@transaction.atomic
def redeem_with_lock():
    redeem(Voucher.objects.select_for_update())


{"install": install, "unlocked": redeem, "locked": redeem_with_lock}[sys.argv[1]]()
