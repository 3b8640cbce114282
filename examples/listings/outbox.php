<?php
// Chapter 07's outbox, for study. Its tables are in outbox.sql. In production, use the
// checklist's:
//
//     locklab decide transactional_outbox --mode keyed --framework php --database mysql
//
// The request calls placeOrder(), and a scheduled task calls relay(), which asks a
// warehouse to ship the order. The warehouse must accept an idempotency key, or a retry
// ships a second parcel.
//
// Give each purchase a new order ID, and store it with the cart before you show the
// payment page. A double click or a reload then sends the same ID, and fails with a
// duplicate-key error instead of creating a second order.
//
// Set up an alert for rows that stay pending. The relay stops sending a row after 2
// hours, which must be less than the time for which your warehouse remembers a key. The
// order may or may not have been shipped, so a person must look it up in the
// warehouse's records.

interface Warehouse
{
    /** Requests $amount items. Returns true only if the reply confirms the shipment. */
    public function ship(int $orderId, int $amount, string $idempotencyKey): bool;
}

function placeOrder(\PDO $db, int $orderId, int $amount): void
{
    $db->beginTransaction();
    try {
        $db->prepare('INSERT INTO orders (id) VALUES (?)')->execute([$orderId]);
        $db->prepare('INSERT INTO outbox (id, order_id, amount) VALUES (?, ?, ?)')
            ->execute(["ship-$orderId", $orderId, $amount]);
        $db->commit();
    } finally {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
    }
}

function relay(\PDO $db, Warehouse $warehouse): void
{
    $pending = $db->query(
        "SELECT id, order_id, amount, UNIX_TIMESTAMP(created_at) FROM outbox
         WHERE state = 'pending' ORDER BY created_at"
    )->fetchAll(\PDO::FETCH_NUM);

    foreach ($pending as [$key, $orderId, $amount, $createdAt]) {
        // Stop retrying before the warehouse forgets the key.
        if (time() - $createdAt > 2 * 3600) {
            error_log("$key needs reconciliation");
            continue;
        }
        try {
            $confirmed = $warehouse->ship((int) $orderId, (int) $amount, $key);
        } catch (\Throwable $e) {
            error_log("$key stays pending: {$e->getMessage()}");
            continue;
        }
        if ($confirmed) {
            $db->prepare("UPDATE outbox SET state = 'done' WHERE id = ?")->execute([$key]);
        }
    }
}
