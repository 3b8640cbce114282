# if quota
from lockcourse.checklist.code.includes.transaction import transaction

# else
from contextlib import closing

# endif


# if quota
def take_allowance(db, user_id, period, amount, allowance):
    """Return False if too little of the period's allowance is left."""
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    with transaction(db) as cursor:  # Commits at the end, or rolls back after an exception.
        cursor.execute(  # Creates the row if necessary, and locks it in either case.
            "INSERT INTO usage_counts (user_id, period_key, used) VALUES (%s, %s, 0)"
            # if mysql mariadb
            " ON DUPLICATE KEY UPDATE used = used",
            # else
            " ON CONFLICT (user_id, period_key) DO UPDATE SET used = usage_counts.used",
            # endif
            (user_id, period),
        )
        cursor.execute(
            "UPDATE usage_counts SET used = used + %s"
            " WHERE user_id = %s AND period_key = %s AND used <= %s",
            (amount, user_id, period, allowance - amount),
        )
        return cursor.rowcount == 1  # False: refuse the request.


# elif coupon
def use_coupon(db, coupon_id, amount):
    """Return False if the limit would be exceeded, or the coupon is missing.

    `db` must be in autocommit mode, or in a transaction that you commit.
    """
    if amount < 1 or amount % 1:  # The database would round a fraction.
        raise ValueError("The amount must be a positive whole number.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE coupons SET used = used + %s"
            " WHERE id = %s AND (max_uses IS NULL OR used + %s <= max_uses)",
            (amount, coupon_id, amount),
        )
        return cursor.rowcount == 1  # False: refuse the discount.


# else
def take_stock(db, product_id, quantity):
    """Return False if too little is left, or the row is missing.

    `db` must be in autocommit mode, or in a transaction that you commit.
    """
    if quantity < 1 or quantity % 1:  # The database would round a fraction.
        raise ValueError("The quantity must be a positive whole number.")
    with closing(db.cursor()) as cursor:
        cursor.execute(
            "UPDATE products SET stock = stock - %s WHERE id = %s AND stock >= %s",
            (quantity, product_id, quantity),
        )
        return cursor.rowcount == 1  # False: refuse the request.


# endif
