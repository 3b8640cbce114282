<?php

use Symfony\Component\Lock\LockFactory;
// if requeue
use Symfony\Component\Lock\Exception\LockAcquiringException;
use Symfony\Component\Lock\Store\StoreFactory;
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;

require_once __DIR__ . '/../../code/includes/keep_retries.php';
// endif

const TTL_SECONDS = 60; // Several times the slowest step.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// elif requeue
const RETRY_SECONDS = 60;
const OUTAGE_SECONDS = 60; // How long a message waits for Redis before it fails.
// endif

// if requeue
/** The body of your message handler. $task stores its progress for all workers to see. */
function handleJob(string $lockDsn, string $name, object $task): void
{
    $key = "lock:$name";
    // Wait out a short Redis outage, which would otherwise fail every queued message.
    $deadline = microtime(true) + OUTAGE_SECONDS;
    while (true) {
        $locks = new LockFactory(StoreFactory::createStore($lockDsn)); // A new connection.
        $lock = $locks->createLock($key, TTL_SECONDS, autoRelease: false);
        try {
            $isOurs = $lock->acquire();
            break;
        } catch (LockAcquiringException $error) {
            if (microtime(true) >= $deadline) {
                throw $error;
            }
            error_log("Waiting for Redis: {$error->getMessage()}");
            sleep(1);
        }
    }
    if (!$isOurs) {
        // Messenger retries after this exception, even beyond max_retries.
        throw new RecoverableMessageHandlingException(
            KeepRetries::BUSY,
            // Before Symfony 7.3, delete this argument, and set at least `delay: 10000` in the
            // transport's retry_strategy. By default, the message would return twice a second.
            retryDelay: RETRY_SECONDS * 1000,
        );
    }
    try {
        while (!$task->isFinished()) { // Keep your own loop over pages, files or batches.
            $lock->refresh(); // Add this. It restarts the TTL, or throws if the lock is lost.
            if ($task->runNextStep() === false) {
                throw new \RuntimeException('The step failed.');
            }
        }
    } finally {
        try {
            try {
                if (!$lock->isAcquired()) { // release() would not tell us.
                    error_log("$key was lost before its release.");
                }
            } finally {
                $lock->release(); // Even after an error, because Predis reconnects only then.
            }
        } catch (\Exception $error) { // Do not fail finished work.
            error_log("Could not release $key: {$error->getMessage()}");
        }
    }
}
// else
/** Returns true once the task is finished. $task stores its progress for all workers to see. */
function runTask(LockFactory $locks, string $name, object $task): bool
{
    $key = "lock:$name";
    $lock = $locks->createLock($key, TTL_SECONDS, autoRelease: false);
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
        return false; // Skip this run. The next one catches up.
    }
    // endif
    try {
        while (!$task->isFinished()) { // Keep your own loop over pages, files or batches.
            $lock->refresh(); // Add this. It restarts the TTL, or throws if the lock is lost.
            if ($task->runNextStep() === false) {
                throw new \RuntimeException('The step failed.');
            }
        }
    } finally {
        try {
            try {
                if (!$lock->isAcquired()) { // release() would not tell us.
                    error_log("$key was lost before its release.");
                }
            } finally {
                $lock->release(); // Even after an error, because Predis reconnects only then.
            }
        } catch (\Exception $error) { // Do not fail finished work.
            error_log("Could not release $key: {$error->getMessage()}");
        }
    }
    return true;
}
// endif
