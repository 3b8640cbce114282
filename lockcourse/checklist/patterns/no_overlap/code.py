# if hold
import time

# endif
# if mysql mariadb
from contextlib import closing

# endif
from datetime import UTC

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

# if hold
HOLD_SECONDS = 900  # Longer than the payment page stays valid.
# endif


def book_room(db, booking_id, room_id, start, end, on_booked=None):
    """Return False if the period is taken. `on_booked()` runs in a new booking's transaction."""
    # {{once_in_callback}}
    # Pass dates for DATETIME columns, whose rows must be in UTC, or Unix seconds for integers.
    start, end = as_stored(start), as_stored(end)
    if start >= end:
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
            "SELECT 1 FROM bookings WHERE token = %s AND cancelled_at IS NOT NULL", (booking_id,)
        )
        if cursor.fetchone():
            return False  # This form was resubmitted after its hold was cancelled.
        # endif
        cursor.execute(  # This waits for an overlapping booking that is not committed yet.
            "INSERT INTO bookings (token, room_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)"
            " ON CONFLICT ON CONSTRAINT bookings_no_overlap DO NOTHING",
            (booking_id, room_id, start, end),
        )
        if cursor.rowcount == 0:  # The period is taken, unless this is a retry.
            cursor.execute(
                "SELECT 1 FROM bookings WHERE token = %s AND room_id = %s"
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
            "SELECT (token = %s AND starts_at = %s AND ends_at = %s) AS is_retry FROM bookings"
            " WHERE room_id = %s AND starts_at < %s AND ends_at > %s"
            " AND cancelled_at IS NULL LIMIT 1",
            (booking_id, start, end, room_id, end, start),
        )
        if overlap := cursor.fetchone():
            return bool(overlap[0])  # Rejected, unless it is this same booking.
        # if hold
        cursor.execute(
            "SELECT 1 FROM bookings WHERE token = %s AND cancelled_at IS NOT NULL", (booking_id,)
        )
        if cursor.fetchone():
            return False  # This form was resubmitted after its hold was cancelled.
        # endif
        cursor.execute(
            "INSERT INTO bookings (token, room_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)",
            (booking_id, room_id, start, end),
        )
        # endif
        # if hold
        until = int(time.time()) + HOLD_SECONDS
        cursor.execute("UPDATE bookings SET held_until = %s WHERE token = %s", (until, booking_id))
        # endif
        require_stored_exactly(cursor, room_id, booking_id, start, end)
        if on_booked and on_booked() is False:
            raise RuntimeError("The booking was not saved.")
        return True


# supporting code
def as_stored(moment):
    """A DATETIME column has no time zone, so convert to UTC if `moment` has one."""
    if isinstance(moment, int | float):
        return round(moment)
    if getattr(moment, "tzinfo", None):
        moment = moment.astimezone(UTC)
    # if postgresql
    return moment.strftime("%Y-%m-%d %H:%M:%S%z")
    # elif sqlite
    return moment.strftime("%Y-%m-%d %H:%M:%S")  # SQLite compares text, so all rows need this form.
    # else
    return moment.strftime("%Y-%m-%d %H:%M:%S")
    # endif


def require_stored_exactly(cursor, room_id, token, start, end):
    # A column can cut a value short, or accept the wrong kind of time and compare it wrongly.
    # if postgresql
    cast = " + INTERVAL '0'" if isinstance(end, str) else ""  # Compares a DATE as a timestamp.
    # endif
    cursor.execute(
        "SELECT MIN(ends_at), MAX(ends_at) FROM bookings WHERE room_id = %s"
        " AND EXISTS (SELECT 1 FROM bookings WHERE token = %s"
        # if postgresql
        f" AND starts_at{cast} = %s AND ends_at{cast} = %s"
        # else
        " AND starts_at = %s AND ends_at = %s"
        # endif
        ")",
        (room_id, token, start, end),
    )
    ends = cursor.fetchone()
    if None in ends or len({isinstance(one, int | float) for one in (end, *ends)}) > 1:
        raise TypeError(
            "The booking does not fit its columns. Pass dates (whole days for DATE),"
            " or Unix seconds for integer columns."
        )


# if hold
def confirm_booking(db, booking_id, save):
    """Return False if the hold was cancelled first. `save` runs once, in the transaction."""
    # {{once_in_callback}}
    with transaction(db) as cursor:
        cursor.execute(
            "UPDATE bookings SET held_until = NULL"
            " WHERE token = %s AND held_until IS NOT NULL AND cancelled_at IS NULL",
            (booking_id,),
        )
        if cursor.rowcount == 1 and save() is False:
            raise RuntimeError("The payment was not saved.")
        cursor.execute("SELECT held_until FROM bookings WHERE token = %s", (booking_id,))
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
    for (row_id,) in overdue:
        with transaction(db) as cursor:  # It may have been confirmed since.
            cursor.execute(
                "UPDATE bookings SET cancelled_at = CURRENT_TIMESTAMP"
                " WHERE id = %s AND held_until IS NOT NULL",
                (row_id,),
            )


# endif
