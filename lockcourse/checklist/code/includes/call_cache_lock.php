<?php

use Illuminate\Cache\RedisStore;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Redis;

/** Runs a call to a lock, and discards the connection if Redis fails. */
function callCacheLock(callable $call): mixed
{
    try {
        return $call();
    } catch (\RedisException $error) {
        // If Laravel cannot reconnect, it keeps this connection and would read the late reply.
        if (Cache::getStore() instanceof RedisStore) {
            $connection = Cache::lockConnection();
            $connection->disconnect();
            Redis::purge($connection->getName()); // The next lock gets a new one.
        }
        throw $error;
    }
}
