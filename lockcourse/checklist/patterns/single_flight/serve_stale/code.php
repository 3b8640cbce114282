<?php

require_once __DIR__ . '/../../../code/includes/call_redis.php';
require_once __DIR__ . '/../../../code/includes/release_or_log.php';

const FRESH_SECONDS = 300;
const KEEP_SECONDS = 86400; // The age of the oldest value that you would still serve.
const TTL_SECONDS = 60; // Longer than the slowest computation.

/**
 * Returns null if there is no value yet and another worker is computing it.
 * $compute returns a string. $redis must not serialize or compress values.
 */
function getOrRefresh(\Redis $redis, string $key, callable $compute): ?string
{
    $lock = "lock:$key";
    $token = bin2hex(random_bytes(16));
    [$value, $isFresh] = readEntry($redis, $key); // Reads $key and the marker "fresh:$key".
    $acquire = fn () => $redis->set($lock, $token, ['nx', 'ex' => TTL_SECONDS]);
    if ($isFresh || !callRedis($redis, $acquire)) {
        return $value; // Never wait for another worker's rebuild.
    }
    try {
        [$value, $isFresh] = readEntry($redis, $key); // It may have been rebuilt by now.
        if (!$isFresh) {
            $value = $compute(); // Your expensive work.
            storeEntry($redis, $key, $value); // The value long outlives its marker.
        }
        return $value;
    } finally {
        releaseOrLog($redis, $lock, $token); // Deletes the lock only if we still own it.
    }
}

// supporting code

/** Returns the value or null, and whether it is fresh. */
function readEntry(\Redis $redis, string $key): array
{
    [$value, $marker] = callRedis($redis, fn () => $redis->mGet([$key, "fresh:$key"]));
    return $value === false ? [null, false] : [$value, $marker !== false];
}

function storeEntry(\Redis $redis, string $key, mixed $value): void
{
    if (!is_string($value)) { // phpredis would store false as "", and an array as "Array".
        throw new \TypeError('The value must be a string. Use json_encode() for arrays.');
    }
    callRedis($redis, fn () => $redis->set($key, $value, ['ex' => KEEP_SECONDS]));
    callRedis($redis, fn () => $redis->set("fresh:$key", '1', ['ex' => FRESH_SECONDS]));
}
