from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def increment(db, counter_id, delta):
    """Add `delta`, which may be negative, and return the new total."""
    if not in_transaction(db):
        with transaction(db):  # Keeps the row locked until the total has been read.
            return increment(db, counter_id, delta)
    with closing(db.cursor()) as cursor:
        # begin excerpt
        cursor.execute(
            "INSERT INTO counters (id, total) VALUES (%s, %s)"
            # if mysql mariadb
            " ON DUPLICATE KEY UPDATE"
            # else
            " ON CONFLICT (id) DO UPDATE SET"
            # endif
            " total = counters.total + %s",
            (counter_id, delta, delta),
        )
        # end excerpt
        # if mysql mariadb
        cursor.execute("SELECT total FROM counters WHERE id = %s FOR UPDATE", (counter_id,))
        # else
        cursor.execute("SELECT total FROM counters WHERE id = %s", (counter_id,))
        # endif
        return cursor.fetchone()[0]
