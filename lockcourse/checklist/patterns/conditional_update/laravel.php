<?php

use Illuminate\Support\Facades\DB;

/** Returns false if there is not enough stock, or no such product. */
function takeStock(int $productId, int $quantity): bool
{
    if ($quantity < 1) {
        throw new \InvalidArgumentException('The quantity must be positive.');
    }
    // begin excerpt
    // Outside a transaction, Laravel would repeat the UPDATE after a lost connection.
    $updated = DB::transaction(fn () => DB::table('products')
        ->where('id', $productId)
        ->where('stock', '>=', $quantity)
        ->decrement('stock', $quantity));
    return $updated === 1; // False: sold out, so reject the order.
    // end excerpt
}
