<?php
// Chapter 02's lock in Symfony. It needs the class LockBusy from with-lock.php.
//
// In requests and short commands, pass it the injected LockFactory. A long-running
// worker needs a new store for each message, as in symfony-renew.php. Point LOCK_DSN at
// one Redis on all servers. If you use Predis, read docs/library-notes.md#predis first.
//
// The lock can expire, so the work must still protect its own data. Begin and commit
// any transaction inside the callback, or the next worker can read the old data.

use Symfony\Component\Lock\LockFactory;

/** Returns the result of $work, which receives a function that renews the lock. */
function runWithLock(LockFactory $locks, string $key, int $ttlSeconds, callable $work): mixed
{
    // With autoRelease, the destructor would repeat a failed release, and could throw.
    $lock = $locks->createLock($key, $ttlSeconds, autoRelease: false);
    if (!$lock->acquire()) {
        throw new LockBusy("$key is busy");
    }
    try {
        return $work($lock->refresh(...));
    } finally {
        try {
            $lock->release();
        } catch (\Exception $error) { // Do not fail finished work.
            error_log("Could not release $key: {$error->getMessage()}");
        }
    }
}
