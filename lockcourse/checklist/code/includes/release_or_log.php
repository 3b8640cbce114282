<?php

require_once __DIR__ . '/../includes/call_redis.php';

/** Logs a lost lock or a Redis error, because neither must fail finished work. */
function releaseOrLog(\Redis $redis, string $key, string $token): void
{
    $script = <<<'LUA'
        if redis.call('GET', KEYS[1]) == ARGV[1] then
            return redis.call('DEL', KEYS[1])
        end
        return 0
        LUA;
    try {
        if (!callRedis($redis, fn () => $redis->eval($script, [$key, $token], 1))) {
            error_log("$key was lost before its release.");
        }
    } catch (\RedisException $error) { // The TTL frees the lock.
        error_log("Redis failed during the release of $key: {$error->getMessage()}");
    }
}
