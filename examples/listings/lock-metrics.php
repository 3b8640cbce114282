<?php
// Use this instead of withLock() to send chapter 09b's metrics to Prometheus or StatsD.
// It needs LockBusy and the same functions as with-lock.php, whose conditions apply
// too.

/** Implementations must not throw, or a finished purchase could look like a failure. */
interface Metrics
{
    public function count(string $metric, array $labels): void;
    public function observe(string $metric, float $value, array $labels): void;
}

/** Returns the result of $work. Throws LockBusy if another worker holds the lock. */
function withMeasuredLock(
    \Redis $redis, Metrics $metrics, string $name, int $id, int $ttlMs, callable $work
): mixed {
    $key = "lock:$name:$id";
    $labels = ['lock' => $name]; // no ID: each label value creates a time series
    $started = hrtime(true);
    $outcome = 'error';
    try {
        $token = acquireLock($redis, $key, $ttlMs); // or your retry loop
        $outcome = $token === null ? 'busy' : 'acquired';
    } finally {
        $acquired = hrtime(true);
        $metrics->count('lock_acquire_total', $labels + ['outcome' => $outcome]);
        $metrics->observe('lock_wait_seconds', ($acquired - $started) / 1e9, $labels);
    }
    if ($token === null) {
        throw new LockBusy("$key is busy");
    }
    try {
        return $work();
    } finally {
        $heldMs = (hrtime(true) - $acquired) / 1e6;
        try {
            $outcome = releaseLock($redis, $key, $token) ? 'released' : 'lost';
        } catch (\Exception) {
            $outcome = 'error'; // keep the work's result; the TTL frees the lock
        }
        if ($outcome !== 'released') {
            error_log("Could not release $key: $outcome");
        }
        $metrics->count('lock_release_total', $labels + ['outcome' => $outcome]);
        $metrics->observe('lock_hold_ttl_ratio', $heldMs / $ttlMs, $labels);
    }
}
