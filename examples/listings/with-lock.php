<?php
// A complete lock on phpredis. It needs acquireLock() and releaseLock() from chapter
// 02, and callRedis() from docs/library-notes.md#phpredis. Give it a connection that
// only locks use, and in a long-running worker, open a new one for each job.
//
// Call it as withLock($redis, 'lock:credit', 10_000, $checkout), with a TTL of at least
// 1 ms, and handle LockBusy. The lock can expire, so the work must still protect its
// own data, for example with UPDATE ... WHERE credit >= 30. Begin and commit any
// transaction inside the callback, or the next worker can read the old data.

final class LockBusy extends \RuntimeException {}

/** Returns the result of $work, which receives the owner token. */
function withLock(\Redis $redis, string $key, int $ttlMs, callable $work): mixed
{
    $token = acquireLock($redis, $key, $ttlMs) ?? throw new LockBusy("$key is busy");
    try {
        return $work($token);
    } finally {
        try {
            if (!releaseLock($redis, $key, $token)) {
                error_log("$key was lost before its release");
            }
        } catch (\RedisException $e) {
            // Do not report completed work as failed. The TTL frees the lock.
            error_log($e->getMessage());
        }
    }
}
