<?php

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

const FRESH_SECONDS = 300;
const KEEP_SECONDS = 86400; // The age of the oldest value that you would still serve.
const TTL_SECONDS = 60; // Longer than the slowest computation.

/**
 * Returns null if there is no value yet and another worker is computing it.
 * $compute returns a string.
 */
function getOrRefresh(\Predis\Client $redis, string $key, callable $compute): ?string
{
    $locks = new LockFactory(new RedisStore($redis, TTL_SECONDS));
    $lock = $locks->createLock("lock:$key", TTL_SECONDS, autoRelease: false);
    [$value, $isFresh] = readEntry($redis, $key); // Reads $key and the marker "fresh:$key".
    if ($isFresh || !$lock->acquire()) {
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
        $lock->release();
    }
}

// supporting code

/** Returns the value or null, and whether it is fresh. */
function readEntry(\Predis\Client $redis, string $key): array
{
    [$value, $marker] = $redis->mget([$key, "fresh:$key"]);
    return $value === null ? [null, false] : [$value, $marker !== null];
}

function storeEntry(\Predis\Client $redis, string $key, mixed $value): void
{
    if (!is_string($value)) { // Predis would store false as "", and an array as "Array".
        throw new \TypeError('The value must be a string. Use json_encode() for arrays.');
    }
    $redis->set($key, $value, 'EX', KEEP_SECONDS);
    $redis->set("fresh:$key", '1', 'EX', FRESH_SECONDS);
}
