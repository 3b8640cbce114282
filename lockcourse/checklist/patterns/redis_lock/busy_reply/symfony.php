<?php

use Symfony\Component\Lock\LockFactory;

require_once __DIR__ . '/../../../code/includes/release_symfony_lock.php';

const TTL_SECONDS = 120; // Longer than the timeout of the work.

/** For example: runUnlessBusy($locks, "conversation:$id", fn () => $this->reply($id)) */
function runUnlessBusy(LockFactory $locks, string $resource, callable $work): bool
{
    $lock = $locks->createLock("lock:$resource", TTL_SECONDS, autoRelease: false);
    if (!$lock->acquire()) {
        return false; // Answer "busy" at once, for example with HTTP 409.
    }
    try {
        if ($work() === false) { // All of the work, including any streamed reply and the save.
            throw new \RuntimeException('The work failed.');
        }
    } finally {
        releaseOrLog($lock, "lock:$resource"); // Never fails finished work.
    }
    return true;
}
