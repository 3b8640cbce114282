<?php

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Log;

const TTL_SECONDS = 60; // Longer than the slowest build.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// elif requeue
const RETRY_SECONDS = 15; // About as long as the usual build.
// endif

/** Returns true once the report is up to date. */
function buildReport(
    object $reports,
    int $reportId,
    // if requeue
    object $job, // Pass $this from a job that uses InteractsWithQueue.
    // endif
): bool {
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $lock = Cache::lock("lock:report:$reportId", TTL_SECONDS);
    // if wait
    $lock->block(WAIT_SECONDS); // Throws LockTimeoutException.
    // else
    if (!$lock->get()) {
        // if requeue
        $job->release(RETRY_SECONDS); // Keep the message, because the holder may crash.
        return false;
        // else
        return false; // Skip this run. The next one catches up.
        // endif
    }
    // endif
    try {
        // Your work. Check first, because the previous holder may have done it.
        if ($reports->isStale($reportId) && $reports->build($reportId) === false) {
            throw new \RuntimeException('The build failed.');
        }
    } finally {
        if (!rescue(fn () => $lock->release())) { // Do not fail finished work.
            Log::warning("Could not release lock:report:$reportId. It may have expired.");
        }
    }
    return true;
}
