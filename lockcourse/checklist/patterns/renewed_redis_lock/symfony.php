<?php

use Symfony\Component\Lock\LockFactory;
// if requeue
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;
// endif

const TTL_SECONDS = 60; // Several times the slowest step.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// endif

/** Returns true once the task is finished. $task stores its progress for all workers to see. */
function runTask(LockFactory $locks, string $name, object $task): bool
{
    $lock = $locks->createLock("lock:$name", TTL_SECONDS, autoRelease: false);
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS; // acquire(true) would wait without a limit.
    while (!$lock->acquire()) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException('The task is still locked.');
        }
        usleep(random_int(100_000, 300_000));
    }
    // else
    if (!$lock->acquire()) {
        // if requeue
        // Messenger retries after this exception, even beyond max_retries.
        throw new RecoverableMessageHandlingException('The task is locked.');
        // else
        return false; // Skip this run. The next one catches up.
        // endif
    }
    // endif
    try {
        while (!$task->isFinished()) { // Your own loop over pages, files or batches.
            $lock->refresh(); // Restarts the TTL, or throws if the lock is lost.
            if ($task->runNextStep() === false) {
                throw new \RuntimeException('The step failed.');
            }
        }
    } finally {
        $lock->release();
    }
    return true;
}
