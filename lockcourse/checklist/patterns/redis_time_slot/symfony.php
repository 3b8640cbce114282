<?php

use Symfony\Component\Lock\LockFactory;

const MAX_DELAY_SECONDS = 86400; // How late a duplicate can start.

/**
 * Call this first in your command, and exit if it returns false.
 * $scheduledAt is a Unix time, and $periodSeconds is the shortest interval between runs.
 */
function claimSlot(LockFactory $locks, string $name, int $scheduledAt, int $periodSeconds): bool
{
    $slot = intdiv($scheduledAt, $periodSeconds); // The same number on every server.
    $ttl = $periodSeconds + MAX_DELAY_SECONDS;
    // Never release the lock, so that a late server skips the slot too.
    // LOCK_DSN must point at Redis, because the default, flock, forgets the lock on exit.
    return $locks->createLock("slot:$name:$slot", $ttl, autoRelease: false)->acquire();
}
