<?php
// Chapter 11: one solution. If your process keeps running after a timeout, close the connection,
// or this call can read another call's late reply. See "phpredis" in docs/library-notes.md.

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
    $sold = $redis->eval($script, ['stock', 'orders', $customer], 2);
    if ($sold === false) { // phpredis does not throw after an error in a script.
        throw new \RedisException((string) $redis->getLastError());
    }
    return $sold === 1;
}
