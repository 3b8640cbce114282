# if mysql mariadb
from pymysql import IntegrityError
from pymysql.constants import ER

# endif
from lockcourse.checklist.code.includes.savepoint import atomic


# if refund
def book_refund(db, refund_id, payment_id, cents):
    """Return False for a duplicate. The ID and the changes commit together."""
    operation_id = f"refund:{refund_id}"
    with atomic(db) as cursor:  # A transaction, or a savepoint in yours.
        # if mysql mariadb
        try:  # A concurrent duplicate waits here.
            cursor.execute("INSERT INTO processed_events (event_id) VALUES (%s)", (operation_id,))
        except IntegrityError as error:
            if error.args[0] == ER.DUP_ENTRY:
                return False
            raise
        # else
        cursor.execute(  # A concurrent duplicate waits here.
            "INSERT INTO processed_events (event_id) VALUES (%s) ON CONFLICT DO NOTHING",
            (operation_id,),
        )
        if cursor.rowcount == 0:
            return False
        # endif
        # Only the first call with this ID gets here. Make all your database changes here.
        # To give up, raise. A return would commit the ID, and the retry would be skipped.
        # if mysql mariadb
        # if companion
        # {{lock_parents}}
        # else
        # {{lock_parents}}
        # endif
        # endif
        # Add in SQL, because another refund can change the total concurrently.
        cursor.execute(
            "UPDATE payments SET refunded_cents = refunded_cents + %s WHERE id = %s",
            (cents, payment_id),
        )
        if cents != 0 and cursor.rowcount == 0:
            raise LookupError("No such payment.")  # Rolls back the ID too.
        cursor.execute(
            "INSERT INTO refunds (provider_id, payment_id, cents) VALUES (%s, %s, %s)",
            (refund_id, payment_id, cents),
        )
        return True


# else
def credit_wallet(db, operation_id, wallet_id, cents):
    """Return False for a duplicate. The ID and the changes commit together."""
    with atomic(db) as cursor:  # A transaction, or a savepoint in yours.
        # if mysql mariadb
        try:  # A concurrent duplicate waits here.
            cursor.execute("INSERT INTO processed_events (event_id) VALUES (%s)", (operation_id,))
        except IntegrityError as error:
            if error.args[0] == ER.DUP_ENTRY:
                return False
            raise
        # else
        cursor.execute(  # A concurrent duplicate waits here.
            "INSERT INTO processed_events (event_id) VALUES (%s) ON CONFLICT DO NOTHING",
            (operation_id,),
        )
        if cursor.rowcount == 0:
            return False
        # endif
        # Only the first call with this ID gets here. Make all your database changes here.
        # To give up, raise. A return would commit the ID, and the retry would be skipped.
        # if mysql mariadb
        # if companion
        # {{lock_parents}}
        # else
        # {{lock_parents}}
        # endif
        # endif
        # Add in SQL, because calls with other IDs run concurrently.
        cursor.execute(
            "UPDATE wallets SET balance = balance + %s WHERE id = %s", (cents, wallet_id)
        )
        if cents != 0 and cursor.rowcount == 0:
            raise LookupError("No such wallet.")  # Rolls back the ID too.
        return True


# endif
# supporting code


def process_once(db, operation_id, work):
    """The same for any other change. Return False for a duplicate."""
    with atomic(db) as cursor:  # A transaction, or a savepoint in yours.
        # if mysql mariadb
        try:  # A concurrent duplicate waits here.
            cursor.execute("INSERT INTO processed_events (event_id) VALUES (%s)", (operation_id,))
        except IntegrityError as error:
            if error.args[0] == ER.DUP_ENTRY:
                return False
            raise
        # else
        cursor.execute(  # A concurrent duplicate waits here.
            "INSERT INTO processed_events (event_id) VALUES (%s) ON CONFLICT DO NOTHING",
            (operation_id,),
        )
        if cursor.rowcount == 0:
            return False
        # endif
        if work() is False:  # Roll back the ID, or a retry would look like a success.
            raise OperationRejected(f"Operation {operation_id} was rejected.")
        return True


class OperationRejected(Exception):
    pass
