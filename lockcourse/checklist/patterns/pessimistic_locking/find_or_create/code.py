from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def find_or_create_conversation(db, contact_id):
    """Return the ID of the contact's newest open conversation."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if mysql mariadb
    # {{read_committed}}
    with closing(db.cursor()) as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    with transaction(db) as cursor:  # Commits at the end, or rolls back after an exception.
        # if postgresql
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        # endif
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        cursor.execute("SELECT id FROM contacts WHERE id = %s", (contact_id,))
        # else
        cursor.execute("SELECT id FROM contacts WHERE id = %s FOR UPDATE", (contact_id,))
        # endif
        if cursor.fetchone() is None:
            raise LookupError("No such contact.")
        # Look only once you hold the lock.
        existing = open_conversation(db, contact_id)
        if existing is not None:
            return existing
        cursor.execute(
            "INSERT INTO conversations (contact_id, status) VALUES (%s, 'open')", (contact_id,)
        )
        return open_conversation(db, contact_id)


def open_conversation(db, contact_id):
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "SELECT MAX(id) FROM conversations WHERE contact_id = %s AND status = 'open'"
            " AND deleted_at IS NULL",
            (contact_id,),
        )
        return cursor.fetchone()[0]
