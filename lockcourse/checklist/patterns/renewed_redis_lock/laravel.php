<?php

use Illuminate\Contracts\Cache\Lock;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Log;

const TTL_SECONDS = 60; // Several times the slowest step.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// elif requeue
const RETRY_SECONDS = 60;
// endif

/** Returns true once the task is finished. $task stores its progress for all workers to see. */
function runTask(string $name, object $task): bool
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $lock = Cache::lock("lock:$name", TTL_SECONDS);
    // if wait
    $lock->block(WAIT_SECONDS); // Throws LockTimeoutException.
    // else
    if (!$lock->get()) {
        return false; // Another worker is running the task.
    }
    // endif
    try {
        while (!$task->isFinished()) { // Your own loop over pages, files or batches.
            // Restart the TTL. refresh() exists since Laravel 12.63 and 13.16.
            // With a phpredis serializer or compression, it needs the option pack_ignore_numbers.
            $isOurs = method_exists($lock, 'refresh')
                ? $lock->refresh()
                : refreshOnOlderLaravel($lock, "lock:$name");
            // if requeue
            if (!$isOurs) {
                return false; // The lock was lost, so stop and requeue.
            }
            // else
            throw_unless($isOurs, 'The lock was lost. Run the task again.');
            // endif
            throw_if($task->runNextStep() === false, 'The step failed.');
        }
    } finally {
        if (!rescue(fn () => $lock->release())) { // Do not fail finished work.
            Log::warning("Could not release lock:$name. It may have expired.");
        }
    }
    return true;
}
// if requeue

/** Call this in your job's handle(), with $this as $job. */
function handleJob(string $name, object $task, object $job): void
{
    if (!runTask($name, $task)) {
        $job->release(RETRY_SECONDS); // Keep the job, because the holder may crash.
    }
}
// endif

// supporting code

/** Restarts the TTL only if we still own the lock. */
function refreshOnOlderLaravel(Lock $lock, string $name): bool
{
    $script = <<<'LUA'
        if redis.call('GET', KEYS[1]) == ARGV[1] then
            return redis.call('EXPIRE', KEYS[1], ARGV[2])
        end
        return 0
        LUA;
    $redis = Cache::lockConnection();
    // phpredis may have serialized or compressed the owner.
    $owner = method_exists($redis, 'pack') ? $redis->pack([$lock->owner()])[0] : $lock->owner();
    return (bool) $redis->eval($script, 1, Cache::getPrefix() . $name, $owner, TTL_SECONDS);
}
