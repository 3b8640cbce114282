<?php

require_once __DIR__ . '/../../../code/includes/call_redis.php';
require_once __DIR__ . '/../../../code/includes/release_or_log.php';

const EXPIRY_MARGIN_SECONDS = 60;
const TTL_SECONDS = 15; // Longer than the timeout of the fetch.
const WAIT_SECONDS = 30; // The TTL plus one fetch, in case the holder crashes.

/**
 * $fetch returns the provider's token response as an array, or throws.
 * $rejected is the token that the API has just refused, if any.
 * $redis must not serialize or compress values.
 */
function accessToken(\Redis $redis, string $key, callable $fetch, ?string $rejected = null): string
{
    $lock = "lock:$key";
    $owner = bin2hex(random_bytes(16));
    $deadline = microtime(true) + WAIT_SECONDS;
    $usableToken = function () use ($redis, $key, $rejected): ?string {
        $token = callRedis($redis, fn () => $redis->get($key));
        return $token === false || $token === $rejected ? null : $token;
    };
    while (($token = $usableToken()) === null) {
        if (callRedis($redis, fn () => $redis->set($lock, $owner, ['nx', 'ex' => TTL_SECONDS]))) {
            try {
                // Check again. cacheToken() keeps a new token until just before it expires.
                return $usableToken() ?? cacheToken($redis, $key, $fetch());
            } finally {
                releaseOrLog($redis, $lock, $owner); // Deletes the lock only if we still own it.
            }
        }
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("Timed out waiting for $key.");
        }
        usleep(random_int(50_000, 150_000));
    }
    return $token;
}

// supporting code

function cacheToken(\Redis $redis, string $key, array $response): string
{
    $token = $response['access_token'] ?? throw new \RuntimeException('No token was issued.');
    // OAuth makes expires_in optional. Use your provider's default lifetime.
    $seconds = max(1, (int) ($response['expires_in'] ?? 300) - EXPIRY_MARGIN_SECONDS);
    callRedis($redis, fn () => $redis->set($key, $token, ['ex' => $seconds]));
    return $token;
}
