<?php

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

const CACHE_SECONDS = 300;
const TTL_SECONDS = 10; // Longer than the slowest computation.
const WAIT_SECONDS = 20; // The TTL plus one computation, in case the holder crashes.

/** $compute returns a string. */
function getOrCompute(\Predis\Client $redis, string $key, callable $compute): string
{
    $locks = new LockFactory(new RedisStore($redis, TTL_SECONDS));
    $lock = $locks->createLock("lock:$key", TTL_SECONDS, autoRelease: false);
    $deadline = microtime(true) + WAIT_SECONDS;
    while (($value = $redis->get($key)) === null) {
        if ($lock->acquire()) {
            try {
                $value = $redis->get($key); // It may exist by now.
                if ($value === null) {
                    $value = $compute(); // Your expensive work.
                    cacheString($redis, $key, $value); // A SET with an expiry.
                }
                return $value;
            } finally {
                $lock->release();
            }
        }
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("Timed out waiting for $key.");
        }
        usleep(random_int(50_000, 150_000));
    }
    return $value;
}

// supporting code

function cacheString(\Predis\Client $redis, string $key, mixed $value): void
{
    if (!is_string($value)) { // Predis would store false as "", and an array as "Array".
        throw new \TypeError('The value must be a string. Use json_encode() for arrays.');
    }
    $redis->set($key, $value, 'EX', CACHE_SECONDS);
}
