# if postgresql
from django.db import connection

# endif
from django.db import transaction

from .models import Booking, RoomType


# if sqlite
# Set "transaction_mode": "IMMEDIATE" in OPTIONS (Django 5.1), so that a second request waits.
# endif
@transaction.atomic(durable=True)  # With ATOMIC_REQUESTS, use non_atomic_requests on the view.
def book_unit(token, type_id, start, end, on_booked=None):
    """Return False if the type is full. `token` is the booking's ID from the form."""
    # {{once_in_callback}}
    if not token or start >= end:
        raise ValueError("A booking needs a token, and must end after it starts.")
    # if mysql mariadb
    # {{lock_parents}}
    # {{parent_ids_first}}

    # endif
    # if postgresql
    with connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    room_type = RoomType.objects.select_for_update().get(pk=type_id)  # Other requests wait here.
    active = Booking.objects.using("default").filter(room_type=room_type, cancelled_at=None)
    if active.filter(token=token, starts_at=start, ends_at=end).exists():
        return True  # This is a retry.
    stays = active.filter(starts_at__lt=end, ends_at__gt=start)
    # Occupancy rises only when a stay starts, so it is enough to count at those moments.
    moments = {stay.starts_at for stay in stays}
    occupied = [sum(stay.starts_at <= at < stay.ends_at for stay in stays) for at in moments]
    if max(occupied, default=0) >= room_type.units:
        return False
    Booking.objects.create(token=token, room_type=room_type, starts_at=start, ends_at=end)
    # Only a new booking gets here.
    if (on_booked and on_booked() is False) or transaction.get_rollback():
        raise RuntimeError("The booking was not saved.")
    return True
