<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const MAX_JOB_ATTEMPTS = 10;

/** If $dispatch throws, the order is already saved, so retry only the dispatch. */
function placeOrder(\PDO $db, int $orderId, string $details, callable $dispatch): void
{
    // begin excerpt
    transaction($db, function () use ($db, $orderId, $details) {
        $db->prepare('INSERT INTO orders (id, details) VALUES (?, ?)')
            ->execute([$orderId, $details]);
        // Make the order's other changes here.
    });
    $dispatch($orderId); // After the commit, other connections can see the order.
    // end excerpt
}

/** Returns 'done' or 'requeue'. $attempt is the queue's delivery count, starting at 1. */
function handleOrderJob(\PDO $db, int $orderId, int $attempt, callable $process): string
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $select = $db->prepare('SELECT details FROM orders WHERE id = ?');
    $select->execute([$orderId]);
    $order = $select->fetchAll(\PDO::FETCH_OBJ)[0] ?? null;
    // begin excerpt
    // In the consumer, a missing row is never a success:
    if ($order === null) {
        if ($attempt >= MAX_JOB_ATTEMPTS) {
            throw new \RuntimeException(
                "Order $orderId is still missing. Keep this job for review."
            );
        }
        return 'requeue';
    }
    // end excerpt
    $process($orderId, $order->details);
    return 'done';
}
