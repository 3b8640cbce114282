from lockcourse.checklist.code.includes.transaction import transaction


def finish_item(db, batch_id, item_id, final_step):
    """Return True if this call finished the batch. `final_step` must write through `db`."""
    with transaction(db) as cursor:
        cursor.execute(
            "UPDATE batch_items SET done = 1 WHERE batch_id = %s AND item_id = %s AND done = 0",
            (batch_id, item_id),
        )
        if cursor.rowcount == 0:
            query = "SELECT 1 FROM batch_items WHERE batch_id = %s AND item_id = %s AND done = 1"
            cursor.execute(query, (batch_id, item_id))
            if cursor.fetchone() is None:
                raise LookupError(f"Batch {batch_id} has no item {item_id}.")
            return False  # A retried job must not count twice.
        # The batch stays locked until the commit, so exactly one job reads 0.
        cursor.execute("UPDATE batches SET remaining = remaining - 1 WHERE id = %s", (batch_id,))
        cursor.execute("SELECT remaining FROM batches WHERE id = %s", (batch_id,))
        is_last = cursor.fetchone()[0] == 0
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if is_last and final_step() is False:  # Your last step. It commits with the count.
            raise RuntimeError("The final step failed, so finish this item again.")
        return is_last


def create_batch(db, batch_id, item_ids):
    """Call this before you dispatch the first job."""
    if not item_ids:
        raise ValueError("The batch is empty, so run the final step directly.")
    with transaction(db) as cursor:
        cursor.execute(
            "INSERT INTO batches (id, remaining) VALUES (%s, %s)", (batch_id, len(item_ids))
        )
        for item_id in item_ids:
            cursor.execute(
                "INSERT INTO batch_items (batch_id, item_id) VALUES (%s, %s)", (batch_id, item_id)
            )
