# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def make_default(db, user_id, address_id):
    """Return False if the user has no such address."""
    # if mysql mariadb
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # {{read_committed}}
    with closing(db.cursor()) as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    with transaction(db) as cursor:
        # if postgresql
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        # endif
        # Lock the user first, so that their other requests wait.
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        cursor.execute("SELECT id FROM users WHERE id = %s", (user_id,))
        # else
        cursor.execute("SELECT id FROM users WHERE id = %s FOR UPDATE", (user_id,))
        # endif
        user = cursor.fetchone()
        if user is None:
            raise LookupError("No such user.")
        cursor.execute(
            "SELECT id FROM addresses WHERE id = %s AND user_id = %s AND deleted_at IS NULL",
            (address_id, user_id),
        )
        if cursor.fetchone() is None:
            return False  # Keep the old default.
        cursor.execute(
            "UPDATE addresses SET is_default = FALSE WHERE user_id = %s AND is_default = TRUE",
            (user_id,),
        )
        cursor.execute("UPDATE addresses SET is_default = TRUE WHERE id = %s", (address_id,))
        return True
