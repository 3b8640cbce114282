# if mysql mariadb
from pymysql import IntegrityError
from pymysql.constants import ER

# endif
from lockcourse.checklist.code.includes.transaction import transaction


def set_like(db, post_id, user_id, liked):
    """Return False if the like was already in the requested state."""
    with transaction(db) as cursor:  # Commits at the end, or rolls back on an error.
        # if mysql mariadb
        # Lock the post first, or two votes can deadlock on its foreign key.
        cursor.execute("SELECT id FROM posts WHERE id = %s FOR UPDATE", (post_id,))
        # endif
        if liked:
            change = insert_like(cursor, post_id, user_id)
        else:
            cursor.execute(
                "DELETE FROM likes WHERE post_id = %s AND user_id = %s", (post_id, user_id)
            )
            change = -cursor.rowcount
        if change != 0:  # Of several equal clicks, only one gets here.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            cursor.execute(
                "UPDATE posts SET like_count = like_count + %s WHERE id = %s", (change, post_id)
            )
        return change != 0


def insert_like(cursor, post_id, user_id):
    """Return the number of rows inserted."""
    # if mysql mariadb
    try:
        cursor.execute("INSERT INTO likes (post_id, user_id) VALUES (%s, %s)", (post_id, user_id))
    except IntegrityError as error:
        if error.args[0] != ER.DUP_ENTRY:
            raise
        return 0
    # else
    cursor.execute(
        "INSERT INTO likes (post_id, user_id) VALUES (%s, %s) ON CONFLICT DO NOTHING",
        (post_id, user_id),
    )
    # endif
    return cursor.rowcount


# supporting code


def set_vote(db, post_id, user_id, value):
    """For up and down votes: `value` is 1, -1, or 0 to withdraw. The total is their sum."""
    if value not in (-1, 0, 1):
        raise ValueError("A vote must be 1, -1 or 0.")
    key = (post_id, user_id)
    add = "UPDATE posts SET like_count = like_count + %s WHERE id = %s"
    with transaction(db) as cursor:
        cursor.execute(add, (0, post_id))  # Lock the post before you read the old vote.
        cursor.execute("SELECT value FROM likes WHERE post_id = %s AND user_id = %s", key)
        old = cursor.fetchone()
        if old and value:
            update = "UPDATE likes SET value = %s WHERE post_id = %s AND user_id = %s"
            cursor.execute(update, (value, *key))
        elif value:
            insert = "INSERT INTO likes (value, post_id, user_id) VALUES (%s, %s, %s)"
            cursor.execute(insert, (value, *key))
        elif old:
            cursor.execute("DELETE FROM likes WHERE post_id = %s AND user_id = %s", key)
        cursor.execute(add, (value - (old[0] if old else 0), post_id))
