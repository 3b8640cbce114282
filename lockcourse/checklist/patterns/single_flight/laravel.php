<?php

use Illuminate\Support\Facades\Cache;

const CACHE_SECONDS = 300;
const TTL_SECONDS = 10; // Longer than the slowest computation.
const WAIT_SECONDS = 20; // The TTL plus one computation, in case the holder crashes.

/** $compute must not return null. Throws LockTimeoutException if the wait is too long. */
function getOrCompute(string $key, \Closure $compute): mixed
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    return Cache::get($key) ?? Cache::lock("lock:$key", TTL_SECONDS)->block(
        WAIT_SECONDS,
        // This reads again, so only the first holder runs $compute, your expensive work.
        fn () => Cache::remember($key, CACHE_SECONDS, $compute),
    );
}
