from lockcourse.checklist.code.includes.transaction import transaction


def fetch_latest(db, object_id, fetch):
    """Return False if a later fetch was saved first. Acknowledge the event unless this raises.

    `fetch(id)` returns the current state as a string, and raises if it fails.
    """
    # if postgresql
    autocommit = db.autocommit
    # elif sqlite
    autocommit = db.isolation_level is None
    # else
    autocommit = db.get_autocommit()
    # endif
    if not autocommit:
        raise RuntimeError("Use a connection in autocommit mode.")
    sequence = next_fetch_sequence(db, object_id)  # Number this fetch before it starts.
    state = fetch(object_id)  # Your API call. Ignore the state in the event.
    if not isinstance(state, str):
        raise TypeError("fetch() must return the state as a string.")
    with transaction(db) as cursor:
        # if mysql mariadb postgresql
        # If your reaction reads or writes other rows of the same owner, such as a customer,
        # first lock the owner here with FOR UPDATE. Look up its ID before the transaction.
        # Otherwise two events can miss each other's change, or deadlock on a foreign key.
        # endif
        cursor.execute(  # This also locks the row.
            "UPDATE remote_objects SET saved_fetch = %s WHERE id = %s AND saved_fetch < %s",
            (sequence, object_id, sequence),
        )
        if cursor.rowcount == 0:
            return False  # A later fetch was saved first.
        cursor.execute("SELECT state FROM remote_objects WHERE id = %s", (object_id,))
        [(previous,)] = cursor.fetchall()
        cursor.execute("UPDATE remote_objects SET state = %s WHERE id = %s", (state, object_id))
        cursor.execute("SELECT state FROM remote_objects WHERE id = %s", (object_id,))
        if cursor.fetchall()[0][0] != previous:  # As stored, because the column may reformat it.
            # React to the change here, not after this call. Queue email in an outbox.
            # This is not once-only: a slow reply can bring an old state back for a moment, and
            # the change then repeats. So never move money here.
            ...
        return True


def next_fetch_sequence(db, object_id):
    update = "UPDATE remote_objects SET started_fetch = started_fetch + 1 WHERE id = %s"
    insert = (  # `id` is the sender's ID, and must be unique. Add any other required columns.
        "INSERT INTO remote_objects (id) VALUES (%s)"
        # if mysql mariadb
        " ON DUPLICATE KEY UPDATE started_fetch = started_fetch + 1"
        # else
        " ON CONFLICT (id) DO UPDATE SET started_fetch = remote_objects.started_fetch + 1"
        # endif
    )
    # if mysql mariadb
    # In one transaction, the UPDATE's gap lock would make two first events deadlock.
    # endif
    return take_sequence(db, update, object_id) or take_sequence(db, insert, object_id)


def take_sequence(db, statement, object_id):
    """Return None if the statement affected no row."""
    with transaction(db) as cursor:
        cursor.execute(statement, (object_id,))
        if cursor.rowcount == 0:
            return None
        cursor.execute("SELECT started_fetch FROM remote_objects WHERE id = %s", (object_id,))
        return cursor.fetchone()[0]
