<?php
// Chapter 07's recovery from a timeout on acquire. It needs callRedis() from
// docs/library-notes.md#phpredis, and a connection that only locks use.
//
// If the reply to SET is lost, acquireLock() throws, and the key may stay locked until
// it expires. This version then reads the key, and has the lock if it finds its own
// token there. The TTL counts down while you wait for the reply, so keep your Redis
// timeout much shorter than the TTL.

/** Like acquireLock(), but looks up the outcome if the SET fails. */
function acquireOrRecover(\Redis $redis, string $key, int $ttlMs): ?string
{
    $token = bin2hex(random_bytes(16));
    $set = fn () => $redis->set($key, $token, ['nx', 'px' => $ttlMs]);
    try {
        return callRedis($redis, $set) ? $token : null;
    } catch (\RedisException $e) {
        $owner = callRedis($redis, fn () => $redis->get($key));
        return $owner === $token ? $token : throw $e;
    }
}
