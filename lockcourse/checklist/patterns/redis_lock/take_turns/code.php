<?php

require_once __DIR__ . '/../../../code/includes/call_redis.php';
require_once __DIR__ . '/../../../code/includes/release_or_log.php';

const TTL_SECONDS = 30; // Several times the timeout of the work.
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// if refresh
const LOGIN_SECONDS = 2592000; // The lifetime of a refresh token.
// endif

// if refresh
/** Returns null if the user is logged out. $refresh returns the provider's response, or throws. */
function loginToken(\Redis $redis, string $loginId, callable $refresh): ?string
{
    $key = "tokens:$loginId";
    $load = fn () => json_decode(callRedis($redis, fn () => $redis->get($key)) ?: 'null', true);
    $isExpired = fn (?array $tokens) => $tokens && $tokens['expires_at'] < time() + 30;
    $tokens = $load();
    if ($isExpired($tokens)) {
        $tokens = runInTurn($redis, $key, function () use (
            $redis, $key, $load, $isExpired, $refresh,
        ) {
            $tokens = $load(); // The previous holder may have just refreshed them.
            if ($isExpired($tokens)) {
                $new = $refresh($tokens['refresh_token']);
                $tokens = [
                    'access_token' => $new['access_token']
                        ?? throw new \RuntimeException('No token was issued.'),
                    'refresh_token' => $new['refresh_token'] ?? $tokens['refresh_token'],
                    'expires_at' => time() + ($new['expires_in'] ?? 300),
                ];
                callRedis($redis, fn () => $redis->set($key, json_encode($tokens), LOGIN_SECONDS));
            }
            return $tokens;
        });
    }
    return $tokens['access_token'] ?? null;
}

// supporting code

// endif
/** Throws if the wait is too long. $redis must not serialize or compress values. */
function runInTurn(\Redis $redis, string $resource, callable $work): mixed
{
    $key = "lock:$resource";
    $token = bin2hex(random_bytes(16));
    $deadline = microtime(true) + WAIT_SECONDS;
    while (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("$resource is still locked. Retry later.");
        }
        usleep(random_int(100_000, 300_000));
    }
    try {
        return $work(); // Load the state in here, make the calls, and save it.
    } finally {
        releaseOrLog($redis, $key, $token); // Deletes the lock only if we still own it.
    }
}
