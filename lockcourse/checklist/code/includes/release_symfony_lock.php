<?php

use Symfony\Component\Lock\LockInterface;

/** Logs a lost lock or a Redis error, because neither must fail finished work. */
function releaseOrLog(LockInterface $lock, string $key): void
{
    try {
        try {
            if (!$lock->isAcquired()) { // release() would not tell us.
                error_log("$key was lost before its release.");
            }
        } finally {
            $lock->release(); // Even after an error, because Predis reconnects only then.
        }
    } catch (\Exception $error) { // Symfony does not wrap all of the client's exceptions.
        error_log("Redis failed during the release of $key: {$error->getMessage()}");
    }
}
