# if mysql mariadb
from contextlib import closing

# endif
from uuid import UUID

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def debit(db, wallet_id, operation_id, amount, save, seen_balance=None):
    """Return False if it is refused or was reversed. `save` runs in a new debit's transaction.

    Pass what the form showed as `seen_balance`, to refuse an outdated form.
    """
    # {{once_in_callback}}
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    operation_id = str(operation_id) if isinstance(operation_id, (int, UUID)) else operation_id
    if isinstance(seen_balance, str):  # A form sends text.
        seen_balance = int(seen_balance)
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
        balance = lock_wallet(cursor, wallet_id)  # Other debits wait here.
        recorded = ledger_amount(cursor, wallet_id, operation_id)  # This ID's entry, or None.
        if recorded not in (None, -amount):
            raise ValueError("A different amount needs a new operation ID.")
        if recorded is not None:  # A retry succeeds, unless the debit was reversed.
            return ledger_amount(cursor, wallet_id, f"reversal:{operation_id}") is None
        if seen_balance is not None and seen_balance != balance:
            return False  # The form is outdated.
        cursor.execute(
            "UPDATE wallets SET balance = balance - %s WHERE id = %s AND balance >= %s",
            (amount, wallet_id, amount),
        )
        if cursor.rowcount == 0:
            return False  # Too little is left.
        cursor.execute(
            "INSERT INTO ledger (wallet_id, operation_id, amount) VALUES (%s, %s, %s)",
            (wallet_id, operation_id, -amount),
        )
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if save() is False:
            raise RuntimeError("save() returned False.")
        return True


# supporting code
def lock_wallet(cursor, wallet_id):
    # if sqlite
    # BEGIN IMMEDIATE has already taken the write lock.
    cursor.execute("SELECT balance FROM wallets WHERE id = %s", (wallet_id,))
    # else
    cursor.execute("SELECT balance FROM wallets WHERE id = %s FOR UPDATE", (wallet_id,))
    # endif
    wallet = cursor.fetchone()
    if wallet is None:
        raise LookupError("No such wallet.")
    return wallet[0]


def ledger_amount(cursor, wallet_id, operation_id):
    cursor.execute(
        "SELECT amount FROM ledger WHERE wallet_id = %s AND operation_id = %s",
        (wallet_id, operation_id),
    )
    entry = cursor.fetchone()
    return entry[0] if entry else None


# if reversal
# separate code
from lockcourse.checklist.code.includes.savepoint import atomic  # noqa: E402


def reverse_debit(db, wallet_id, operation_id):
    """Credit a debit back once. This also works inside your transaction."""
    operation_id = str(operation_id) if isinstance(operation_id, (int, UUID)) else operation_id
    with atomic(db) as cursor:
        lock_wallet(cursor, wallet_id)
        recorded = ledger_amount(cursor, wallet_id, operation_id)
        if recorded is None:
            raise LookupError(f"There is no debit {operation_id}.")
        if ledger_amount(cursor, wallet_id, f"reversal:{operation_id}") is None:
            cursor.execute(
                "INSERT INTO ledger (wallet_id, operation_id, amount) VALUES (%s, %s, %s)",
                (wallet_id, f"reversal:{operation_id}", -recorded),
            )
            cursor.execute(
                "UPDATE wallets SET balance = balance + %s WHERE id = %s", (-recorded, wallet_id)
            )


# endif
