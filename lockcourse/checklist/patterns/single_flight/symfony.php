<?php

use Psr\Cache\CacheItemPoolInterface;
use Symfony\Component\Lock\LockFactory;
use Symfony\Contracts\Cache\CacheInterface;

require_once __DIR__ . '/../../code/includes/acquire_for_rebuild.php';
require_once __DIR__ . '/../../code/includes/release_symfony_lock.php';

const TTL_SECONDS = 10; // Longer than the slowest computation.
const WAIT_SECONDS = 20; // The TTL plus one computation, in case the holder crashes.

/** Call this in place of $cache->get($key, $compute). $compute still sets the item's expiry. */
function getOrCompute(
    LockFactory $locks,
    CacheInterface&CacheItemPoolInterface $cache,
    string $key,
    callable $compute,
): mixed {
    $lock = $locks->createLock("lock:$key", TTL_SECONDS, autoRelease: false);
    $deadline = microtime(true) + WAIT_SECONDS;
    // Not get(), which would rebuild an entry before it expires, without our lock.
    while (!($item = $cache->getItem($key))->isHit()) {
        $isOurs = acquireForRebuild($lock); // Null if Redis has failed: rebuild without it.
        if ($isOurs !== false) {
            try {
                return $cache->get($key, $compute, beta: 0); // This reads again first.
            } finally {
                if ($isOurs) {
                    releaseOrLog($lock, "lock:$key"); // Never fails finished work.
                }
            }
        }
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("Timed out waiting for $key.");
        }
        usleep(random_int(50_000, 150_000));
    }
    return $item->get();
}
