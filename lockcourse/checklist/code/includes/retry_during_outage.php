<?php

// if symfony
use Symfony\Component\Lock\Exception\LockAcquiringException;

// endif
const OUTAGE_RETRIES = 60; // One per second. After the last one, the job fails.

/** $attempt must open a new connection, because phpredis does not recover from an outage. */
function retryDuringOutage(callable $attempt): mixed
{
    for ($retries = 0; ; $retries++) {
        try {
            return $attempt();
        // if symfony
        } catch (LockAcquiringException $error) {
        // else
        } catch (\RedisException $error) {
        // endif
            if ($retries >= OUTAGE_RETRIES) {
                throw $error;
            }
            error_log("Waiting for Redis: {$error->getMessage()}");
            sleep(1);
        }
    }
}
