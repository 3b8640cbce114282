from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

GRACE_SECONDS = 86400  # Longer than any use that is not registered, such as a download.
# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
ASSET_NOW = "FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))"
# elif sqlite
ASSET_NOW = "unixepoch()"  # Requires SQLite 3.38.
# else
ASSET_NOW = "UNIX_TIMESTAMP()"
# endif


def use_asset(db, asset_id, used_by):
    """Return True if the asset is protected until release_asset(). Call this before using it."""
    with closing(db.cursor()) if in_transaction(db) else transaction(db) as cursor:
        # if sqlite
        # Writing first acquires SQLite's write lock.
        cursor.execute("UPDATE assets SET status = status WHERE id = %s", (asset_id,))
        cursor.execute("SELECT status FROM assets WHERE id = %s", (asset_id,))
        # else
        cursor.execute("SELECT status FROM assets WHERE id = %s FOR UPDATE", (asset_id,))
        # endif
        asset = cursor.fetchone()
        if asset and asset[0] == "active":
            # if mysql mariadb
            cursor.execute(
                "INSERT INTO asset_uses (asset_id, used_by) VALUES (%s, %s)"
                " ON DUPLICATE KEY UPDATE asset_id = asset_id",
                (asset_id, used_by),
            )
            # else
            cursor.execute(
                "INSERT INTO asset_uses (asset_id, used_by) VALUES (%s, %s) ON CONFLICT DO NOTHING",
                (asset_id, used_by),
            )
            # endif
            return True
        # An earlier attempt may have registered this use before the asset was retired.
        cursor.execute(
            # if sqlite
            "SELECT 1 FROM asset_uses WHERE asset_id = %s AND used_by = %s",
            # else
            # A locking read, because your snapshot could still show a use that has been released.
            "SELECT 1 FROM asset_uses WHERE asset_id = %s AND used_by = %s FOR UPDATE",
            # endif
            (asset_id, used_by),
        )
        return cursor.fetchone() is not None


def release_asset(db, asset_id, used_by):
    """Call this when the job or record no longer needs the asset."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "DELETE FROM asset_uses WHERE asset_id = %s AND used_by = %s",
            (asset_id, used_by),
        )


def retire_asset(db, asset_id):
    """Call this instead of deleting. No new use can be registered afterwards."""
    with closing(db.cursor()) as cursor:
        cursor.execute(
            f"UPDATE assets SET status = 'retired', delete_after = {ASSET_NOW} + %s"
            " WHERE id = %s AND status = 'active'",
            (GRACE_SECONDS, asset_id),
        )


def purge_assets(db, delete_file):
    """Schedule this. `delete_file` returns True (not a count), even if the file is already gone."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        # Retirement is final, so an unused asset stays unused.
        cursor.execute(
            "SELECT id, status FROM assets WHERE status IN ('retired', 'retrying')"
            f" AND delete_after <= {ASSET_NOW}"
            " AND NOT EXISTS (SELECT 1 FROM asset_uses WHERE asset_id = assets.id)"
        )
        failure = None
        for asset_id, status in cursor.fetchall():
            try:
                call_or_raise(delete_file, asset_id)  # Your code.
            except Exception as error:
                failure = error  # It is retried once, a day later, and must not block the others.
                cursor.execute(
                    f"UPDATE assets SET status = %s, delete_after = {ASSET_NOW} + 86400"
                    " WHERE id = %s AND status = %s",
                    ("retrying" if status == "retired" else "failed", asset_id, status),
                )
                continue
            cursor.execute("UPDATE assets SET status = 'deleted' WHERE id = %s", (asset_id,))
    if failure is not None:
        raise failure
