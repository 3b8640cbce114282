# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def redeem_coupon(db, coupon_id, customer_id, order_id, save):
    """Return "redeemed", "already_redeemed", "customer_limit" or "used_up".

    `save` stores the discounted order. It runs in the transaction of a new redemption.
    """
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
        # if sqlite
        # BEGIN IMMEDIATE has already taken the write lock.
        sql = "SELECT max_per_customer FROM coupons WHERE id = %s"
        # else
        # Lock the coupon first, so that other orders wait.
        sql = "SELECT max_per_customer FROM coupons WHERE id = %s FOR UPDATE"
        # endif
        cursor.execute(sql, (coupon_id,))
        coupon = cursor.fetchone()
        if coupon is None:
            raise LookupError("No such coupon.")
        sql = "SELECT order_id FROM redemptions WHERE coupon_id = %s AND customer_id = %s"
        cursor.execute(sql, (coupon_id, customer_id))
        orders = [row[0] for row in cursor.fetchall()]
        if order_id in orders:
            return "already_redeemed"  # Show the stored order, and create no other.
        if len(orders) >= coupon[0]:
            return "customer_limit"
        cursor.execute(
            "UPDATE coupons SET used = used + 1"
            " WHERE id = %s AND (max_uses IS NULL OR used < max_uses)",
            (coupon_id,),
        )
        if cursor.rowcount == 0:
            return "used_up"
        sql = "INSERT INTO redemptions (coupon_id, customer_id, order_id) VALUES (%s, %s, %s)"
        cursor.execute(sql, (coupon_id, customer_id, order_id))
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if save() is False:
            raise RuntimeError("The order was not saved.")
        return "redeemed"


# supporting code
def cancel_redemption(db, coupon_id, customer_id, order_id, cancel):
    """Give the use back if `cancel` returns True, which means that it cancelled the order."""
    with transaction(db) as cursor:
        cursor.execute("UPDATE coupons SET used = used WHERE id = %s", (coupon_id,))  # Locks.
        cursor.execute(
            "DELETE FROM redemptions WHERE coupon_id = %s AND customer_id = %s AND order_id = %s",
            (coupon_id, customer_id, order_id),
        )
        if cursor.rowcount == 0:
            return  # This is a retry.
        cursor.execute("UPDATE coupons SET used = used - 1 WHERE id = %s", (coupon_id,))
        if cancel() is not True:
            raise RuntimeError("The order was not cancelled, so it keeps the coupon.")
