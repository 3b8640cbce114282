from django.db import connection, transaction

from lockcourse.checklist.code.includes.foreign_keys import foreign_keys_to

from .models import Order, User

# You run this clean-up once, from a management command.
KEY_COLUMNS = "email"  # List every column of the constraint, with commas.
TABLE = User._meta.db_table


def find_duplicates():
    """Return (duplicate ID, ID to keep) pairs for a person to review."""
    with connection.cursor() as cursor:
        cursor.execute(
            f"SELECT d.id, MIN(k.id) FROM {TABLE} d"
            f" JOIN {TABLE} k USING ({KEY_COLUMNS}) WHERE k.id < d.id GROUP BY d.id"
        )
        return cursor.fetchall()


def deduplicate(reviewed_pairs):
    """Safe to repeat. Afterwards, run the migration that adds the constraint."""
    if not transaction.get_autocommit():
        raise RuntimeError("Do not call this inside a transaction.")
    with connection.cursor() as cursor:
        cursor.execute(  # An empty archive with every visible column.
            "CREATE TABLE IF NOT EXISTS merged_users"
            # if mysql mariadb
            " (PRIMARY KEY (id))"
            # endif
            f" AS SELECT id AS merged_into, d.* FROM {TABLE} d WHERE 1 = 0"
        )
        foreign_keys = foreign_keys_to(cursor, TABLE)
        for duplicate_id, keep_id in reviewed_pairs:
            merge_user(cursor, duplicate_id, keep_id, foreign_keys)


# supporting code


@transaction.atomic
def merge_user(cursor, duplicate_id, keep_id, foreign_keys):
    pair = (keep_id, duplicate_id)
    list(User._base_manager.filter(pk__in=pair).order_by("pk").select_for_update())
    cursor.execute(
        f"INSERT INTO merged_users SELECT k.id, d.* FROM {TABLE} d"
        f" JOIN {TABLE} k USING ({KEY_COLUMNS}) WHERE k.id <> d.id AND k.id = %s AND d.id = %s",
        pair,
    )
    if cursor.rowcount == 0:
        return  # Already merged, or no longer a duplicate.
    if is_soft_deleted(cursor, keep_id) and not is_soft_deleted(cursor, duplicate_id):
        raise ValueError(f"User {keep_id} is soft-deleted. Keep user {duplicate_id} instead.")
    # Repeat this update for every model that refers to User, including generic relations.
    # If a unique key rejects it, as for an entry on both wishlists, combine those two rows first.
    Order._base_manager.filter(user_id=duplicate_id).update(user_id=keep_id)
    # ON DELETE CASCADE or SET NULL would lose what you left out.
    for child, link in foreign_keys:
        left = f"SELECT 1 FROM {child} c JOIN {TABLE} d ON {link} WHERE d.id = %s"
        # if mysql mariadb
        left += " LOCK IN SHARE MODE"  # Sees rows that are newer than the snapshot.
        # endif
        cursor.execute(left, (duplicate_id,))
        if cursor.fetchall():
            raise ValueError(f"Move or delete user {duplicate_id}'s rows in {child}.")
    # Unlike delete(), SQL does not cascade to rows that have no constraint in the database.
    cursor.execute(f"DELETE FROM {TABLE} WHERE id = %s", (duplicate_id,))


def is_soft_deleted(cursor, user_id):
    cursor.execute(f"SELECT * FROM {TABLE} WHERE id = %s", (user_id,))
    user = dict(zip((column[0] for column in cursor.description), cursor.fetchone(), strict=True))
    return user.get("deleted_at") is not None
