<?php

use Illuminate\Redis\Events\CommandFailed;
use Illuminate\Support\Facades\Event;
use Illuminate\Support\Facades\Redis;

/**
 * Call this once, in AppServiceProvider::boot(). After a timeout, phpredis can return the late
 * reply as the next command's result, and so grant a lock that another worker holds.
 */
function protectRedisLocks(): void
{
    if (!extension_loaded('redis') || config('database.redis.client') === 'predis') {
        return; // Only phpredis needs this. Predis closes the connection itself.
    }
    if (!class_exists(CommandFailed::class) || (int) phpversion('redis') < 6) {
        throw new \LogicException("Safe locks need phpredis 6 and Laravel's CommandFailed event. "
            . 'Upgrade, or run `composer require predis/predis` and set REDIS_CLIENT=predis. '
            . 'For Predis, also rename any read_timeout to read_write_timeout.');
    }
    // A failed pipeline fires no event, so locks need a connection that nothing else uses.
    $shared = array_column(config('cache.stores'), 'connection');
    $shared = ['default', ...$shared, ...array_column(config('queue.connections'), 'connection')];
    foreach (config('cache.stores') as $name => $store) {
        $locks = $store['lock_connection'] ?? $store['connection'] ?? 'default';
        if ($store['driver'] === 'redis' && in_array($locks, $shared, true)) {
            throw new \LogicException("Locks share the Redis connection '$locks'. Copy it under a "
                . "new name in config/database.php, add 'pack_ignore_numbers' => true so that "
                . "locks can be renewed, and set cache.stores.$name.lock_connection.");
        }
    }
    Redis::enableEvents();
    foreach (Redis::connections() ?? [] as $connection) { // These are already open.
        $connection->setEventDispatcher(app('events'));
    }
    Event::listen(function (CommandFailed $event): void {
        Redis::purge($event->connectionName);
        $event->connection->disconnect();
    });
}
