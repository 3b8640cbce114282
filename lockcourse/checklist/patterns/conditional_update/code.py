from contextlib import closing


def take_stock(db, product_id, quantity):
    """Return False if there is not enough stock, or no such product.

    `db` must be in autocommit mode, or in a transaction that you commit.
    """
    if quantity < 1:
        raise ValueError("The quantity must be positive.")
    with closing(db.cursor()) as cursor:
        # begin excerpt
        cursor.execute(
            "UPDATE products SET stock = stock - %s WHERE id = %s AND stock >= %s",
            (quantity, product_id, quantity),
        )
        return cursor.rowcount == 1  # False: sold out, so reject the order.
        # end excerpt
