# if hold
import time

# endif
# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

# if hold
HOLD_SECONDS = 900  # Longer than the payment page stays valid.
# endif


def book_room(db, booking_id, room_id, start, end, on_booked=None):
    """Return False if the period is taken. `on_booked()` runs in a new booking's transaction."""
    # {{once_in_callback}}
    if start >= end:  # Both are Unix seconds.
        raise ValueError("The booking must end after it starts.")
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if mysql mariadb
    # {{read_committed}}
    with closing(db.cursor()) as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    with transaction(db) as cursor:
        # if mysql mariadb
        # {{lock_parents}}
        # {{parent_ids_first}}

        # endif
        # if postgresql
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        # if hold
        cursor.execute(
            "SELECT 1 FROM bookings WHERE id = %s AND cancelled_at IS NOT NULL", (booking_id,)
        )
        if cursor.fetchone():
            return False  # This form was resubmitted after its hold was cancelled.
        # endif
        cursor.execute(  # This waits for an overlapping booking that is not committed yet.
            "INSERT INTO bookings (id, room_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)"
            " ON CONFLICT ON CONSTRAINT bookings_no_overlap DO NOTHING",
            (booking_id, room_id, start, end),
        )
        if cursor.rowcount == 0:  # The period is taken, unless this is a retry.
            cursor.execute(
                "SELECT 1 FROM bookings WHERE id = %s AND room_id = %s"
                " AND starts_at = %s AND ends_at = %s AND cancelled_at IS NULL",
                (booking_id, room_id, start, end),
            )
            return cursor.fetchone() is not None
        # else
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        cursor.execute("SELECT id FROM rooms WHERE id = %s", (room_id,))
        # else
        # Lock the room first, so that its other bookings wait.
        cursor.execute("SELECT id FROM rooms WHERE id = %s FOR UPDATE", (room_id,))
        # endif
        if cursor.fetchone() is None:
            raise LookupError("No such room.")
        cursor.execute(
            "SELECT (id = %s AND starts_at = %s AND ends_at = %s) AS is_retry FROM bookings"
            " WHERE room_id = %s AND starts_at < %s AND ends_at > %s"
            " AND cancelled_at IS NULL LIMIT 1",
            (booking_id, start, end, room_id, end, start),
        )
        if overlap := cursor.fetchone():
            return bool(overlap[0])  # Rejected, unless it is this same booking.
        # if hold
        cursor.execute(
            "SELECT 1 FROM bookings WHERE id = %s AND cancelled_at IS NOT NULL", (booking_id,)
        )
        if cursor.fetchone():
            return False  # This form was resubmitted after its hold was cancelled.
        # endif
        cursor.execute(
            "INSERT INTO bookings (id, room_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)",
            (booking_id, room_id, start, end),
        )
        # endif
        # if hold
        deadline = int(time.time()) + HOLD_SECONDS
        cursor.execute("UPDATE bookings SET held_until = %s WHERE id = %s", (deadline, booking_id))
        # endif
        # A DATETIME column can accept a Unix time and then compare it wrongly.
        cursor.execute("SELECT MAX(ends_at) FROM bookings WHERE room_id = %s", (room_id,))
        if not isinstance(cursor.fetchone()[0], int):
            raise TypeError("starts_at and ends_at must be integer columns.")
        if on_booked and on_booked() is False:
            raise RuntimeError("The booking was not saved.")
        return True


# if hold
# supporting code
def confirm_booking(db, booking_id, save):
    """Return False if the hold was cancelled first. `save` runs once, in the transaction."""
    # {{once_in_callback}}
    with transaction(db) as cursor:
        cursor.execute(
            "UPDATE bookings SET held_until = NULL"
            " WHERE id = %s AND held_until IS NOT NULL AND cancelled_at IS NULL",
            (booking_id,),
        )
        if cursor.rowcount == 1 and save() is False:
            raise RuntimeError("The payment was not saved.")
        cursor.execute("SELECT held_until FROM bookings WHERE id = %s", (booking_id,))
        if not (booking := cursor.fetchone()):
            raise LookupError("No such booking.")
        return booking[0] is None


def expire_bookings(db):
    """Run this every minute."""
    with transaction(db) as cursor:
        cursor.execute(
            "SELECT id FROM bookings WHERE held_until <= %s AND cancelled_at IS NULL",
            (int(time.time()),),
        )
        overdue = cursor.fetchall()
    for (booking_id,) in overdue:
        with transaction(db) as cursor:  # It may have been confirmed since.
            cursor.execute(
                "UPDATE bookings SET cancelled_at = CURRENT_TIMESTAMP"
                " WHERE id = %s AND held_until IS NOT NULL",
                (booking_id,),
            )


# endif
