<?php
// Chapter 06: a solution. It uses acquireLock() and releaseLock() from chapter 02.
// It is correct only while no worker outlives its lease (chapter 03). For real stock, make every
// writer use a conditional or relative UPDATE instead, as in chapter 05.

/** Puts one item back in stock. Returns 'ack', or 'requeue' to run again later. */
function restock(\PDO $db, \Redis $redis, int $productId): string
{
    $key = "lock:stock:$productId";
    try {
        $token = acquireLock($redis, $key, 10_000);
    } catch (\RedisException $e) {
        error_log("Could not acquire $key: {$e->getMessage()}");
        return 'requeue'; // Unavailable: fail closed.
    }
    if ($token === null) {
        return 'requeue'; // Busy: our item is not back in stock yet.
    }
    try {
        $select = $db->prepare('SELECT stock FROM products WHERE id = ?');
        $select->execute([$productId]);
        $stock = $select->fetchColumn() + 1;
        $db->prepare('UPDATE products SET stock = ? WHERE id = ?')->execute([$stock, $productId]);
        return 'ack';
    } finally {
        try {
            if (!releaseLock($redis, $key, $token)) {
                error_log("$key was lost before the work finished");
            }
        } catch (\RedisException $e) {
            error_log("Could not release $key: {$e->getMessage()}"); // The TTL frees the lock.
        }
    }
}
