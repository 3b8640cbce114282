<?php
// Chapter 06b: send each summary once. Save this file, and then run the exercise's cell again.
// The grader shows what you echo. Laravel is not loaded.
// The grader provides chapter 02's callRedis(), acquireLock() and releaseLock().

/** $scheduledAt is the Unix time of the full hour for which the job was scheduled. */
function hourlySummary(\Redis $redis, int $shopId, int $scheduledAt, callable $send): void
{
    $key = "lock:summary:$shopId";
    $token = acquireLock($redis, $key, ttlMs: 60_000);
    if ($token === null) {
        return;
    }
    try {
        $send();
    } finally {
        releaseLock($redis, $key, $token);
    }
}
