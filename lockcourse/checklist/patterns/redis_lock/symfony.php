<?php

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;
// if requeue
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;

require_once __DIR__ . '/../../code/includes/keep_retries.php';
// endif

const TTL_SECONDS = 60; // Longer than the slowest build.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// elif requeue
const RETRY_SECONDS = 15;
// endif

/** Returns true once the report is up to date. */
function buildReport(\Predis\Client $redis, object $reports, int $reportId): bool
{
    $locks = new LockFactory(new RedisStore($redis, TTL_SECONDS));
    $lock = $locks->createLock("lock:report:$reportId", TTL_SECONDS, autoRelease: false);
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS; // acquire(true) would wait without a limit.
    while (!$lock->acquire()) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException('The report is still locked.');
        }
        usleep(random_int(100_000, 300_000));
    }
    // else
    if (!$lock->acquire()) {
        // if requeue
        // Messenger retries after this exception, even beyond max_retries.
        throw new RecoverableMessageHandlingException(
            KeepRetries::BUSY,
            // Before Symfony 7.2, delete this argument, and set at least `delay: 10000` in the
            // transport's retry_strategy. By default, the message would return twice a second.
            retryDelay: RETRY_SECONDS * 1000,
        );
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
        $lock->release();
    }
    return true;
}
