<?php

/** Returns false if there is not enough stock, or no such product. */
function takeStock(\PDO $db, int $productId, int $quantity): bool
{
    if ($quantity < 1) {
        throw new \InvalidArgumentException('The quantity must be positive.');
    }
    // begin excerpt
    $update = $db->prepare(
        'UPDATE products SET stock = stock - ? WHERE id = ? AND stock >= ?'
    );
    $update->execute([$quantity, $productId, $quantity]);
    return $update->rowCount() === 1; // False: sold out, so reject the order.
    // end excerpt
}
