<?php
// Chapter 10, optional exercise: the flash sale.

namespace Shop;

/** Sells one item if there is stock. Only the stored data is graded. */
function buy(\Redis $redis, string $customer): void
{
    if ((int) $redis->get('stock') > 0) {
        $redis->decr('stock');
        $redis->rPush('orders', $customer);
    }
}
