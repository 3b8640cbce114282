<?php

require_once __DIR__ . '/../../../code/includes/call_redis.php';
require_once __DIR__ . '/../../../code/includes/release_or_log.php';

const TTL_SECONDS = 120; // Longer than the timeout of the work.

/** Returns false if the resource is busy. $redis must not serialize or compress values. */
function runUnlessBusy(\Redis $redis, string $resource, callable $work): bool
{
    $key = "lock:$resource"; // For example, "conversation:42".
    $token = bin2hex(random_bytes(16));
    if (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => TTL_SECONDS]))) {
        return false; // Answer "busy" at once, for example with HTTP 409.
    }
    try {
        if ($work() === false) { // All of the work, including any streamed reply and the save.
            throw new \RuntimeException('The work failed.');
        }
    } finally {
        releaseOrLog($redis, $key, $token); // Deletes the lock only if we still own it.
    }
    return true;
}
