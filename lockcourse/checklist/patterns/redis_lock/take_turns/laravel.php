<?php

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Log;

const TTL_SECONDS = 30; // Several times the timeout of the work.
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// if refresh
const LOGIN_SECONDS = 2592000; // The lifetime of a refresh token.
// endif

// if refresh
/** Returns null if the user is logged out. $refresh returns the provider's response, or throws. */
function loginToken(string $loginId, callable $refresh): ?string
{
    $key = "tokens:$loginId"; // Clearing this cache store logs every user out.
    $isExpired = fn (?array $tokens) => $tokens && $tokens['expires_at'] < time() + 30;
    $tokens = Cache::get($key);
    if ($isExpired($tokens)) {
        $tokens = runInTurn($key, function () use ($key, $isExpired, $refresh) {
            $tokens = Cache::get($key); // The previous holder may have just refreshed them.
            if ($isExpired($tokens)) {
                $new = $refresh($tokens['refresh_token']);
                $tokens = [
                    'access_token' => $new['access_token']
                        ?? throw new \RuntimeException('No token was issued.'),
                    'refresh_token' => $new['refresh_token'] ?? $tokens['refresh_token'],
                    'expires_at' => time() + ($new['expires_in'] ?? 300),
                ];
                Cache::put($key, $tokens, LOGIN_SECONDS);
            }
            return $tokens;
        });
    }
    return $tokens['access_token'] ?? null;
}

// endif
/** $work loads, changes and saves the data. Throws LockTimeoutException if the wait is too long. */
function runInTurn(string $resource, callable $work): mixed
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $lock = Cache::lock("lock:$resource", TTL_SECONDS);
    $lock->block(WAIT_SECONDS);
    try {
        return $work();
    } finally {
        if (!rescue(fn () => $lock->release())) { // Do not fail finished work.
            Log::warning("Could not release lock:$resource. It may have expired.");
        }
    }
}
