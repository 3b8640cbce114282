<?php
// Chapter 02: a solution. It uses the chapter's acquireLock() and releaseLock().

/** Returns whether it queued a job. $dispatch throws a RuntimeException if the queue is down. */
function requestExport(\Redis $redis, int $accountId, callable $dispatch): bool
{
    $key = "lock:export:$accountId";
    $token = acquireLock($redis, $key, 600_000);
    if ($token === null) {
        return false;
    }
    try {
        $dispatch(['account_id' => $accountId, 'token' => $token]);
        return true;
    } catch (\RuntimeException) {
        releaseOrLog($redis, $key, $token); // There is no job to release the lock.
        return false;
    }
}

/** Runs later, in another process. $job is the array that the request dispatched. */
function runExport(\Redis $redis, array $job, callable $export): void
{
    $key = "lock:export:{$job['account_id']}";
    try {
        $export($job['account_id']);
    } finally {
        releaseOrLog($redis, $key, $job['token']);
    }
}

/** Logs a lost lock or a Redis error, because neither must fail finished work. */
function releaseOrLog(\Redis $redis, string $key, string $token): void
{
    try {
        if (!releaseLock($redis, $key, $token)) {
            error_log("$key was lost before its release.");
        }
    } catch (\RedisException $error) {
        error_log("Could not release $key: {$error->getMessage()}");
    }
}
