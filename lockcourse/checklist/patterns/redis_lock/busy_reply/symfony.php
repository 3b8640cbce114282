<?php

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

const TTL_SECONDS = 120; // Longer than the timeout of the work.

/** For example: runUnlessBusy($redis, "conversation:$id", fn () => $this->reply($id)) */
function runUnlessBusy(\Predis\Client $redis, string $resource, callable $work): bool
{
    $locks = new LockFactory(new RedisStore($redis, TTL_SECONDS));
    $lock = $locks->createLock("lock:$resource", TTL_SECONDS, autoRelease: false);
    if (!$lock->acquire()) {
        return false; // Answer "busy" at once, for example with HTTP 409.
    }
    try {
        if ($work() === false) { // All of the work, including any streamed reply and the save.
            throw new \RuntimeException('The work failed.');
        }
    } finally {
        $lock->release();
    }
    return true;
}
