# if postgresql
from django.db import connection

# endif
from django.db import transaction

from .models import Address, User


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, use non_atomic_requests on the view.
def make_default(user_id, address_id):
    # if postgresql
    with connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    user = User.objects.select_for_update().get(pk=user_id)  # Other requests wait here.
    if not Address.objects.using("default").filter(pk=address_id, user=user, deleted_at=None):
        return False  # The user has no such address, so keep the old default.
    # Use a manager that includes soft-deleted rows, which could be restored.
    Address.objects.filter(user=user, is_default=True).update(is_default=False)
    Address.objects.filter(pk=address_id).update(is_default=True)
    return True
