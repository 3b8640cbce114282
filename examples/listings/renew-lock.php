<?php
// Chapter 03's catalog import on phpredis. It builds on with-lock.php, whose conditions
// apply too.
//
// In a long job, call renewLock() before each batch. Keep a batch within a third of the
// TTL, to leave room for a slow one. An exception can stop the job at any point, so it
// must be safe to run again.

/** Throws unless Redis confirms that the lock is still ours. */
function renewLock(\Redis $redis, string $key, string $token, int $ttlMs): void
{
    $script = <<<'LUA'
        if redis.call("GET", KEYS[1]) == ARGV[1] then
            return redis.call("PEXPIRE", KEYS[1], ARGV[2])
        end
        return 0
        LUA;
    $arguments = [$key, $redis->_pack($token), $ttlMs];
    if (callRedis($redis, fn () => $redis->eval($script, $arguments, 1)) !== 1) {
        throw new \RuntimeException("Cannot renew $key");
    }
}

/** Throws LockBusy if another import is running. $import must throw if it fails. */
function importCatalog(\Redis $redis, iterable $batches, callable $import): void
{
    $work = function (string $token) use ($redis, $batches, $import) {
        foreach ($batches as $batch) {
            renewLock($redis, 'lock:import', $token, 10_000);
            $import($batch);
        }
    };
    withLock($redis, 'lock:import', 10_000, $work);
}
