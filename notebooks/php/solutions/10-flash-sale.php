<?php
// Chapter 10, optional exercise: one solution. callRedis() is from chapter 02.

namespace Shop;

/** Returns false if the item is sold out. Throws if Redis fails. */
function buy(\Redis $redis, string $customer): bool
{
    // Redis runs no other command during a script, so the check and both writes are atomic.
    $script = <<<'LUA'
        -- sell
        if tonumber(redis.call("GET", KEYS[1])) < 1 then return 0 end
        redis.call("DECR", KEYS[1])
        redis.call("RPUSH", KEYS[2], ARGV[1])
        return 1
        LUA;
    $sell = fn () => $redis->eval($script, ['stock', 'orders', $redis->_pack($customer)], 2);
    return callRedis($redis, $sell) === 1;
}
