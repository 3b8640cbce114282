# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def book_room(db, booking_id, room_id, start, end, on_booked=None):
    """Return False if the period is taken. `on_booked()` runs in a new booking's transaction."""
    if start >= end:
        raise ValueError("The booking must end after it starts.")
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if mysql mariadb
    with closing(db.cursor()) as cursor:  # This applies to the next transaction only.
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    with transaction(db) as cursor:
        # if postgresql
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        # endif
        # begin excerpt
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        cursor.execute("SELECT id FROM rooms WHERE id = %s", (room_id,))
        # else
        cursor.execute("SELECT id FROM rooms WHERE id = %s FOR UPDATE", (room_id,))
        # endif
        if cursor.fetchone() is None:
            raise LookupError("No such room.")
        cursor.execute(
            "SELECT (id = %s AND starts_at = %s AND ends_at = %s) AS is_retry FROM bookings"
            " WHERE room_id = %s AND starts_at < %s AND ends_at > %s LIMIT 1",
            (booking_id, start, end, room_id, end, start),
        )
        if overlap := cursor.fetchone():
            return bool(overlap[0])  # Rejected, unless it is this same booking.
        cursor.execute(
            "INSERT INTO bookings (id, room_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)",
            (booking_id, room_id, start, end),
        )
        # end excerpt
        if on_booked:
            on_booked()
        return True
