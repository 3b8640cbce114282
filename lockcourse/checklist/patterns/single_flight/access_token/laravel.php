<?php

use Illuminate\Support\Facades\Cache;

const EXPIRY_MARGIN_SECONDS = 60;
const TTL_SECONDS = 15; // Longer than the timeout of the fetch.
const WAIT_SECONDS = 30; // The TTL plus one fetch, in case the holder crashes.

/**
 * $fetch returns the provider's token response as an array, or throws.
 * $rejected is the token that the API has just refused, if any.
 */
function accessToken(string $key, callable $fetch, ?string $rejected = null): string
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $usableToken = fn () => ($token = Cache::get($key)) === $rejected ? null : $token;
    $fetchToken = function () use ($key, $fetch) {
        $response = $fetch();
        $token = $response['access_token'] ?? throw new \RuntimeException('No token was issued.');
        $lifetime = (int) ($response['expires_in'] ?? 300); // Use your provider's default.
        Cache::put($key, $token, max(1, $lifetime - EXPIRY_MARGIN_SECONDS));
        return $token;
    };
    return $usableToken() ?? Cache::lock("lock:$key", TTL_SECONDS)->block(
        WAIT_SECONDS,
        fn () => $usableToken() ?? $fetchToken(), // The previous holder may have replaced it.
    );
}
