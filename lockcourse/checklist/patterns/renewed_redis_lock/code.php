<?php

require_once __DIR__ . '/../../code/includes/call_redis.php';
require_once __DIR__ . '/../../code/includes/release_or_log.php';
// if requeue
require_once __DIR__ . '/../../code/includes/retry_during_outage.php';
// endif

const TTL_SECONDS = 60; // Several times the slowest step.
// if wait
const WAIT_SECONDS = 10; // Longer than the usual work, and below the timeout of the caller.
// elif requeue
const RETRY_SECONDS = 60;
// endif

// Extend the lock only if we still own it.
const RENEW = <<<'LUA'
    if redis.call('GET', KEYS[1]) == ARGV[1] then
        return redis.call('EXPIRE', KEYS[1], ARGV[2])
    end
    return 0
    LUA;

/**
 * Returns true once the task is finished. $task stores its progress for all workers to see.
 * $redis must not serialize or compress values.
 */
function runTask(
    // if requeue
    \Closure $connect,
    // else
    \Redis $redis,
    // endif
    string $name,
    object $task,
): bool {
    $key = "lock:$name";
    $token = bin2hex(random_bytes(16));
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS;
    while (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException('The task is still locked.');
        }
        usleep(random_int(100_000, 300_000));
    }
    // elif requeue
    // Wait out a short Redis outage, which would otherwise fail every queued job.
    $isOurs = retryDuringOutage(function () use ($connect, $key, $token, &$redis) {
        $redis = $connect();
        return callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]));
    });
    if (!$isOurs) {
        return false; // Another worker holds the lock.
    }
    // else
    if (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        return false; // Skip this run.
    }
    // endif
    try {
        while (!$task->isFinished()) {
            // if requeue
            $isOurs = retryDuringOutage(function () use ($connect, $key, $token, &$redis) {
                $redis = $connect();
                $renew = fn () => $redis->eval(RENEW, [$key, $token, TTL_SECONDS], 1);
                return callRedis($redis, $renew);
            });
            if (!$isOurs) {
                return false; // The lock was lost, so stop and requeue.
            }
            // else
            if (!callRedis($redis, fn () => $redis->eval(RENEW, [$key, $token, TTL_SECONDS], 1))) {
                throw new \RuntimeException('The lock was lost. Run the task again.');
            }
            // endif
            if ($task->runNextStep() === false) {
                throw new \RuntimeException('The step failed.');
            }
        }
    } finally {
        releaseOrLog($redis, $key, $token); // Deletes the lock only if we still own it.
    }
    return true;
}
// if requeue

/** $connect returns a new, connected \Redis. */
function handleJob(\Closure $connect, string $name, object $task, object $job): void
{
    $isFinished = runTask($connect, $name, $task);
    // Keep an unfinished job's message, because the holder may crash.
    $isFinished ? $job->acknowledge() : $job->requeue(RETRY_SECONDS);
}
// endif
