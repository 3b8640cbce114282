<?php

// if table
require_once __DIR__ . '/../../code/includes/transaction.php';

// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const SLOT_NOW = 'FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))';
// elif sqlite
const SLOT_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const SLOT_NOW = 'UNIX_TIMESTAMP()';
// endif
// else
require_once __DIR__ . '/../../code/includes/call_redis.php';

// endif
const TTL_SECONDS = 60; // Acquire again well within this time to renew the slot.

// if table
/** Returns false if all slots are taken: do not start or continue, and retry later. */
function acquireSlot(\PDO $db, string $name, string $holder): bool
{
    return transaction($db, function () use ($db, $name, $holder) {
        // if sqlite
        // Writing first acquires SQLite's write lock.
        $db->prepare('UPDATE semaphore_slots SET slot = slot WHERE name = ?')->execute([$name]);
        // endif
        // if sqlite
        $query = $db->prepare(
            'SELECT slot, holder = ?, expires_at <= ' . SLOT_NOW . ' FROM semaphore_slots'
            . ' WHERE name = ? ORDER BY slot'
        );
        $query->execute([$holder, $name]);
        // else
        $query = $db->prepare(
            'SELECT slot, holder = ?, expires_at <= ' . SLOT_NOW . ' FROM semaphore_slots'
            . ' WHERE name = ? ORDER BY slot FOR UPDATE'
        );
        $query->execute([$holder, $name]);
        // endif
        $slots = $query->fetchAll(\PDO::FETCH_NUM);
        if (!$slots) {
            throw new \RuntimeException("Insert the slots for $name into semaphore_slots first.");
        }
        $chosen = null;
        foreach ($slots as [$slot, $isOurs, $isFree]) {
            if ($isOurs || ($isFree && $chosen === null)) {
                $chosen = $slot;
            }
        }
        // $chosen is our own slot, or else the first expired one.
        if ($chosen === null) {
            return false;
        }
        $db->prepare(
            'UPDATE semaphore_slots SET holder = ?, expires_at = ' . SLOT_NOW . ' + ?'
            . ' WHERE name = ? AND slot = ?'
        )->execute([$holder, TTL_SECONDS, $name, $chosen]);
        return true;
    });
}

/** Call this in a finally block. It never frees another holder's slot. */
function releaseSlot(\PDO $db, string $name, string $holder): void
{
    $db->prepare('UPDATE semaphore_slots SET expires_at = 0 WHERE name = ? AND holder = ?')
        ->execute([$name, $holder]);
}

// else
const SLOTS = 5;

// KEYS[1] is a sorted set of holders, scored by their expiry.
// It returns 1 if the holder has a slot.
const ACQUIRE_SLOT = <<<'LUA'
local now = tonumber(redis.call('TIME')[1])
local holder, slots, ttl = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
if not redis.call('ZSCORE', KEYS[1], holder) and redis.call('ZCARD', KEYS[1]) >= slots then
    return 0
end
redis.call('ZADD', KEYS[1], now + ttl, holder)
redis.call('EXPIRE', KEYS[1], ttl)
return 1
LUA;

/** Returns false if all slots are taken: do not start or continue, and retry later. */
function acquireRedisSlot(\Redis $redis, string $name, string $holder): bool
{
    $arguments = ["semaphore:$name", $holder, SLOTS, TTL_SECONDS];
    return callRedis($redis, fn () => $redis->eval(ACQUIRE_SLOT, $arguments, 1)) === 1;
}

/** Call this in a finally block. It never frees another holder's slot. */
function releaseRedisSlot(\Redis $redis, string $name, string $holder): void
{
    // Unlike zRem(), a script bypasses the client's serializer, as the acquisition did.
    $script = "return redis.call('ZREM', KEYS[1], ARGV[1])";
    try {
        if (!callRedis($redis, fn () => $redis->eval($script, ["semaphore:$name", $holder], 1))) {
            error_log("A slot of $name was lost before its release.");
        }
    } catch (\RedisException $error) { // Do not fail finished work. The TTL frees the slot.
        error_log("Could not release a slot of $name: {$error->getMessage()}");
    }
}
// endif
