<?php
// Chapter 11: fix buy(). Save this file, and then run the exercise's cell again.
// The grader shows what you echo. $redis is phpredis, and Laravel is not loaded.

namespace Shop;

/** Sells one item if there is stock. Only the stored data is graded. */
function buy(\Redis $redis, string $customer): void
{
    if ((int) $redis->get('stock') > 0) {
        $redis->decr('stock');
        $redis->rPush('orders', $customer);
    }
}
