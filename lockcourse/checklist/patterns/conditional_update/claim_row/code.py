from contextlib import closing


def claim_item(db, item_id, user_id):
    """Return False if the item is already claimed, or does not exist.

    `db` must be in autocommit mode, or in a transaction that you commit.
    """
    if user_id is None:
        raise ValueError("Without a user, the item would stay free.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE items SET claimed_by = %s WHERE id = %s AND claimed_by IS NULL",
            (user_id, item_id),
        )
        return cursor.rowcount == 1  # False: another request was first, so grant nothing.


# if confirm
def item_is_theirs(db, item_id, user_id):
    """Call this whenever claim_item() refuses, because that may be the winner's own retry."""
    # {{own_retry}}
    # if sqlite
    sql = "SELECT 1 FROM items WHERE id = %s AND claimed_by = %s"
    # else
    # {{read_the_claim}}
    sql = "SELECT 1 FROM items WHERE id = %s AND claimed_by = %s FOR UPDATE"
    # endif
    with closing(db.cursor()) as cursor:
        cursor.execute(sql, (item_id, user_id))
        return bool(cursor.fetchall())


# endif
