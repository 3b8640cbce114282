# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def book_unit(db, booking_id, type_id, start, end, save):
    """Return False if no unit is free for the whole period. `save` runs for a new booking."""
    # {{once_in_callback}}
    if start >= end:
        raise ValueError("The booking must end after it starts.")
    # if mysql mariadb
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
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
        # endif
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        cursor.execute("SELECT units FROM room_types WHERE id = %s", (type_id,))
        # else
        cursor.execute("SELECT units FROM room_types WHERE id = %s FOR UPDATE", (type_id,))
        # endif
        if (room_type := cursor.fetchone()) is None:  # Other bookings wait here.
            raise LookupError("No such room type.")
        cursor.execute(
            "SELECT id = %s, starts_at, ends_at FROM bookings"
            " WHERE room_type_id = %s AND starts_at < %s AND ends_at > %s"
            " AND cancelled_at IS NULL",
            (booking_id, type_id, end, start),
        )
        overlapping = cursor.fetchall()
        for is_retry, *period in overlapping:
            if is_retry:
                if period != [start, end]:
                    raise ValueError("A different period needs a new ID.")
                return True
        if peak_occupancy(overlapping, start) >= room_type[0]:  # The most that run at one moment.
            return False
        cursor.execute(
            "INSERT INTO bookings (id, room_type_id, starts_at, ends_at) VALUES (%s, %s, %s, %s)",
            (booking_id, type_id, start, end),
        )
        require_unix_times(cursor, type_id)
        if save() is False:
            raise RuntimeError("The booking was not saved.")
        return True


# supporting code
def peak_occupancy(bookings, start):
    """Occupancy rises only when a booking starts, so it is enough to check those moments."""
    moments = {start, *(max(start, starts) for _, starts, _ in bookings)}
    return max(sum(starts <= at < ends for _, starts, ends in bookings) for at in moments)


def require_unix_times(cursor, type_id):
    # A DATETIME column can accept a Unix time and then compare it wrongly.
    cursor.execute("SELECT MAX(ends_at) FROM bookings WHERE room_type_id = %s", (type_id,))
    if not isinstance(cursor.fetchone()[0], int):
        raise TypeError("starts_at and ends_at must be integer columns.")
