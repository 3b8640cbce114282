<?php

require_once __DIR__ . '/../../code/includes/call_redis.php';

const TTL_SECONDS = 60; // Longer than the slowest build.
// if wait
const WAIT_SECONDS = 10;
// elif requeue
const RETRY_SECONDS = 15;
// endif

// Delete the lock only if we still own it.
const RELEASE = <<<'LUA'
    if redis.call('GET', KEYS[1]) == ARGV[1] then
        return redis.call('DEL', KEYS[1])
    end
    return 0
    LUA;

/** Returns true once the report is up to date. $redis must not serialize or compress values. */
function buildReport(
    \Redis $redis,
    object $reports,
    int $reportId,
    // if requeue
    object $job,
    // endif
): bool {
    // begin excerpt
    $key = "lock:report:$reportId";
    $token = bin2hex(random_bytes(16));
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS;
    while (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException('The report is still locked.');
        }
        usleep(random_int(100_000, 300_000));
    }
    // else
    if (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        // if requeue
        $job->requeue(RETRY_SECONDS); // Keep the message, because the holder may crash.
        return false;
        // else
        return false; // Skip this run. The next one catches up.
        // endif
    }
    // endif
    try {
        if ($reports->isStale($reportId)) { // The previous holder may have built it.
            $reports->build($reportId);
        }
    } finally {
        // Deletes the key only if it has our token.
        callRedis($redis, fn () => $redis->eval(RELEASE, [$key, $token], 1));
    }
    // end excerpt
    // if requeue
    $job->acknowledge();
    // endif
    return true;
}
