from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

CALCULATION_ATTEMPTS = 5


def update_cart(db, cart_id, calculate, save):
    """`calculate` may run several times. `save` runs once, and must write through `db`."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    for _ in range(CALCULATION_ATTEMPTS):
        contents = read_cart(db, cart_id)  # A plain SELECT.
        result = calculate(contents)  # Your slow work, which holds no lock.
        if result is False:
            raise RuntimeError("The calculation failed, so nothing was saved.")
        if save_if_unchanged(db, cart_id, contents, result, save):
            return
    raise RuntimeError(f"Cart {cart_id} keeps changing. Nothing was saved, so retry later.")


def save_if_unchanged(db, cart_id, contents, result, save):
    """Return False if the cart changed during the calculation."""
    with transaction(db) as cursor:  # Commits at the end, and rolls back on error.
        # if sqlite
        cursor.execute("SELECT contents FROM carts WHERE id = %s", (cart_id,))
        # else
        cursor.execute("SELECT contents FROM carts WHERE id = %s FOR UPDATE", (cart_id,))
        # endif
        row = cursor.fetchone()
        if not row or row[0] != contents:
            return False  # The input has changed, so the caller calculates again.
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        # {{send_after_commit}}
        if save(result) is False:  # Your writes, on the same connection.
            raise RuntimeError("Saving failed, so it was rolled back.")
        return True


# supporting code


def read_cart(db, cart_id):
    """Return everything that the calculation depends on."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT contents FROM carts WHERE id = %s", (cart_id,))
        row = cursor.fetchone()
    if not row:
        raise LookupError(f"There is no cart {cart_id}.")
    return row[0]
