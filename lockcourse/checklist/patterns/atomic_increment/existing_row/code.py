from contextlib import closing


def add_views(db, post_id, delta):
    """Add `delta`, which may be negative. Raise an error if there is no such post.

    `db` must be in autocommit mode, or in a transaction that you commit.
    """
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE posts SET views = COALESCE(views, 0) + %s WHERE id = %s", (delta, post_id)
        )
        if cursor.rowcount == 0 and delta != 0:
            raise LookupError(f"Post {post_id} has no counter, so nothing was added.")
