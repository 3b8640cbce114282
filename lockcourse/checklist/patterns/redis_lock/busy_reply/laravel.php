<?php

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Log;

const TTL_SECONDS = 120; // Longer than the timeout of the work.

/** For example: runUnlessBusy("conversation:$id", fn () => $this->reply($id)) */
function runUnlessBusy(string $resource, callable $work): bool
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $lock = Cache::lock("lock:$resource", TTL_SECONDS);
    if (!$lock->get()) {
        return false; // Answer "busy" at once, for example with HTTP 409.
    }
    try {
        if ($work() === false) { // All of the work, including any streamed reply and the save.
            throw new \RuntimeException('The work failed.');
        }
    } finally {
        if (!rescue(fn () => $lock->release())) { // Do not fail finished work.
            Log::warning("Could not release lock:$resource. It may have expired.");
        }
    }
    return true;
}
