<?php
// Tables: orders(id, status) and products(id, stock).

/** Cancels order 42 if it is paid, and restocks product 1. Returns true if it did. */
function cancelOrder(\PDO $db, \Redis $redis): bool
{
    // Only one worker can change the status, so Redis is no longer needed.
    return transaction($db, function () use ($db) {
        $cancel = "UPDATE orders SET status = 'canceled' WHERE id = 42 AND status = 'paid'";
        if ($db->exec($cancel) !== 1) {
            return false;
        }
        $db->exec('UPDATE products SET stock = stock + 1 WHERE id = 1');
        return true;
    });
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
