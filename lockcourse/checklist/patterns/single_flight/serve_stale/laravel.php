<?php

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Log;

const FRESH_SECONDS = 300;
const KEEP_SECONDS = 86400; // The age of the oldest value that you would still serve.
const TTL_SECONDS = 60; // Longer than the slowest computation.

/**
 * Returns null if there is no value yet and another worker is computing it.
 * All servers must use the same Redis cache store (CACHE_STORE=redis).
 */
function getOrRefresh(string $key, \Closure $compute): mixed
{
    $isFresh = fn () => Cache::has("fresh:$key"); // A marker that expires before the value.
    $value = Cache::get($key);
    $lock = Cache::lock("lock:$key", TTL_SECONDS); // Expires if its holder crashes.
    if (($value !== null && $isFresh()) || !$lock->get()) {
        return $value; // Never wait for another worker's rebuild.
    }
    try {
        $value = $isFresh() ? Cache::get($key) : null; // It may have been rebuilt by now.
        if ($value === null) {
            // $compute is your expensive work.
            $value = $compute() ?? throw new \RuntimeException('The computation returned null.');
            Cache::put($key, $value, KEEP_SECONDS);
            Cache::put("fresh:$key", true, FRESH_SECONDS);
        }
        return $value;
    } finally {
        if (!rescue(fn () => $lock->release())) { // Do not fail finished work.
            Log::warning("Could not release lock:$key. It may have expired.");
        }
    }
}
