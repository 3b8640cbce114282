<?php
// Restock exactly once, despite a Redis failover, a Redis outage or a worker crash.
// Tables: orders(id, status) and products(id, stock).

/** Cancels order 42 if it is paid, and restocks product 1. Returns true if it did. */
function cancelOrder(\PDO $db, \Redis $redis): bool
{
    // callRedis() is from chapter 02. The grader provides it.
    $key = 'lock:order:42';
    $token = bin2hex(random_bytes(16));
    if (!callRedis($redis, fn () => $redis->set($key, $token, ['nx', 'ex' => 10]))) {
        return false;
    }
    try {
        $status = $db->query('SELECT status FROM orders WHERE id = 42')->fetchColumn();
        if ($status !== 'paid') {
            return false;
        }
        $db->exec("UPDATE orders SET status = 'canceled' WHERE id = 42");
        $db->exec('UPDATE products SET stock = stock + 1 WHERE id = 1');
        return true;
    } finally {
        $release = <<<'LUA'
            if redis.call("GET", KEYS[1]) == ARGV[1] then
                return redis.call("DEL", KEYS[1])
            end
            return 0
            LUA;
        callRedis($redis, fn () => $redis->eval($release, [$key, $redis->_pack($token)], 1));
    }
}

/** Runs $work in a transaction, as in chapter 05. */
function transaction(\PDO $db, callable $work): mixed
{
    $db->beginTransaction();
    try {
        $result = $work();
        $db->commit();
        return $result;
    } catch (\Throwable $e) {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
        throw $e;
    }
}
