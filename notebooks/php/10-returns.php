<?php
// Chapter 10b: fix this pull request. Save this file, and then run the exercise's cell again.
// The grader shows what you echo. $db is PDO, and Laravel is not loaded.
// Change anything except the name and the parameters of handleReturn().
// To change the tables, put SQL in migration="" at the end of the exercise's cell, not in this file.

namespace Shop;

/** Returns the HTTP status: 200 if accepted, 422 if rejected, or 503 to be called again. */
function handleReturn(\Redis $redis, \PDO $db, int $returnId, int $orderId, int $quantity): int
{
    return transaction($db, function () use ($redis, $db, $returnId, $orderId, $quantity) {
        $key = "lock:order:$orderId";
        $token = acquireLock($redis, $key, 10_000);
        if ($token === null) {
            return 503;
        }
        try {
            return acceptReturn($db, $returnId, $orderId, $quantity);
        } finally {
            releaseLock($redis, $key, $token);
        }
    });
}

function acceptReturn(\PDO $db, int $returnId, int $orderId, int $quantity): int
{
    $orders = $db->prepare('SELECT * FROM orders WHERE id = ?');
    $orders->execute([$orderId]);
    $order = $orders->fetchObject();

    $refunded = $db->prepare('SELECT COALESCE(SUM(quantity), 0) FROM refunds WHERE order_id = ?');
    $refunded->execute([$orderId]);
    if ($refunded->fetchColumn() + $quantity > $order->quantity) {
        return 422;
    }
    $db->prepare('INSERT INTO refunds (return_id, order_id, quantity) VALUES (?, ?, ?)')
        ->execute([$returnId, $orderId, $quantity]);

    $products = $db->prepare('SELECT * FROM products WHERE id = ?');
    $products->execute([$order->product_id]);
    $product = $products->fetchObject();
    $product->stock += $quantity;
    $db->prepare('UPDATE products SET stock = ?, version = version + 1 WHERE id = ?')
        ->execute([$product->stock, $product->id]);
    return 200;
}

// The rest is the shop's existing code.

/** From chapter 05: commits if $work returns, and rolls back if it throws. */
function transaction(\PDO $db, callable $work): mixed
{
    $db->beginTransaction();
    try {
        $result = $work();
        $db->commit();
        return $result;
    } catch (\Throwable $error) {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
        throw $error;
    }
}

/** From chapter 02: returns the owner token, or null if the lock is busy. */
function acquireLock(\Redis $redis, string $key, int $ttlMs): ?string
{
    $token = bin2hex(random_bytes(16));
    return $redis->set($key, $token, ['nx', 'px' => $ttlMs]) ? $token : null;
}

/** From chapter 02: returns false if the lock was no longer ours. */
function releaseLock(\Redis $redis, string $key, string $token): bool
{
    $script = <<<'LUA'
        -- release
        if redis.call("GET", KEYS[1]) == ARGV[1] then
            return redis.call("DEL", KEYS[1])
        end
        return 0
        LUA;
    return $redis->eval($script, [$key, $token], 1) === 1;
}
