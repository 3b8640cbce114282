<?php

require_once __DIR__ . '/../../code/includes/call_redis.php';
require_once __DIR__ . '/../../code/includes/release_or_log.php';

const CACHE_SECONDS = 300;
const TTL_SECONDS = 10; // Longer than the slowest computation.
const WAIT_SECONDS = 20; // The TTL plus one computation, in case the holder crashes.

/** $compute returns a string. $redis must not serialize or compress values. */
function getOrCompute(\Redis $redis, string $key, callable $compute): string
{
    $lock = "lock:$key";
    $token = bin2hex(random_bytes(16));
    $deadline = microtime(true) + WAIT_SECONDS;
    while (($value = callRedis($redis, fn () => $redis->get($key))) === false) {
        if (callRedis($redis, fn () => $redis->set($lock, $token, ['nx', 'ex' => TTL_SECONDS]))) {
            try {
                $value = callRedis($redis, fn () => $redis->get($key)); // It may exist by now.
                if ($value === false) {
                    $value = $compute(); // Your expensive work.
                    cacheString($redis, $key, $value); // A SET with an expiry.
                }
                return $value;
            } finally {
                releaseOrLog($redis, $lock, $token); // Deletes the lock only if we still own it.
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

function cacheString(\Redis $redis, string $key, mixed $value): void
{
    if (!is_string($value)) { // phpredis would store false as "", and an array as "Array".
        throw new \TypeError('The value must be a string. Use json_encode() for arrays.');
    }
    callRedis($redis, fn () => $redis->set($key, $value, ['ex' => CACHE_SECONDS]));
}
