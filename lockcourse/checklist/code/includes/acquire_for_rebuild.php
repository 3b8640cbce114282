<?php

use Symfony\Component\Lock\Exception\LockAcquiringException;
use Symfony\Component\Lock\Exception\LockExpiredException;
use Symfony\Component\Lock\LockInterface;

/** Like acquire(), but logs a Redis error and returns null. Use it only for a cache. */
function acquireForRebuild(LockInterface $lock): ?bool
{
    try {
        return $lock->acquire();
    } catch (LockAcquiringException $error) {
        for ($cause = $error; $cause; $cause = $cause->getPrevious()) {
            if ($cause instanceof LockExpiredException) {
                return false; // Redis works, but we stalled for longer than the TTL.
            }
        }
        error_log("Rebuilding without the lock: {$error->getMessage()}");
        return null;
    }
}
