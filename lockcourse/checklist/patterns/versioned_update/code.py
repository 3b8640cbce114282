from contextlib import closing

# if mysql mariadb
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

# endif


def apply_if_newer(db, shipment_id, state, version):
    """Return False for an outdated or repeated event. Acknowledge it unless this raises."""
    if version < 0:
        raise ValueError("The version must not be negative.")
    # if mysql mariadb
    if not in_transaction(db):
        with transaction(db):
            return apply_if_newer(db, shipment_id, state, version)
    # endif
    with closing(db.cursor()) as cursor:
        # begin excerpt
        # if mysql mariadb
        cursor.execute(  # Creates the row for the first event, or locks the existing row.
            "INSERT INTO shipments (id, state, version) VALUES (%s, %s, -1)"
            " ON DUPLICATE KEY UPDATE id = id",
            (shipment_id, state),
        )
        cursor.execute(
            "UPDATE shipments SET state = %s, version = %s WHERE id = %s AND version < %s",
            (state, version, shipment_id, version),
        )
        # else
        cursor.execute(
            "INSERT INTO shipments (id, state, version) VALUES (%s, %s, %s)"
            " ON CONFLICT (id) DO UPDATE SET state = excluded.state, version = excluded.version"
            " WHERE shipments.version < excluded.version",
            (shipment_id, state, version),
        )
        # endif
        return cursor.rowcount == 1
        # end excerpt
