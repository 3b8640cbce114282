from lockcourse.checklist.code.includes.transaction import transaction


def confirm_deposit(db, deposit_id):
    """Return whether this call made the transition, and the current status."""
    with transaction(db) as cursor:
        # begin excerpt
        cursor.execute(
            "UPDATE deposits SET status = 'paid' WHERE id = %s AND status = 'pending'",
            (deposit_id,),
        )
        changed = cursor.rowcount == 1
        # end excerpt
        cursor.execute(
            "SELECT status, account_id, cents FROM deposits WHERE id = %s", (deposit_id,)
        )
        row = cursor.fetchone()
        # A row that is still pending was inserted after the UPDATE ran.
        if row is None or row[0] == "pending":
            raise LookupError("The deposit was not found. Retry later.")
        status, account_id, cents = row
        # begin excerpt
        if changed:  # Only the winner does this, in the same transaction.
            cursor.execute(
                "UPDATE accounts SET balance = balance + %s WHERE id = %s", (cents, account_id)
            )
            if cursor.rowcount == 0:
                raise LookupError("No such account.")
        return {"changed": changed, "status": status}
        # end excerpt
