<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/**
 * Returns "redeemed", "already_redeemed", "customer_limit" or "used_up".
 * $save stores the discounted order. It runs in the transaction of a new redemption.
 */
function redeemCoupon(
    \PDO $db, int $couponId, int $customerId, int $orderId,
    callable $save,
): string {
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // {{read_committed}}
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    return transaction($db, function () use ($db, $couponId, $customerId, $orderId, $save) {
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // if sqlite
        $db->prepare('UPDATE coupons SET id = id WHERE id = ?')->execute([$couponId]); // Locks.
        $lock = $db->prepare('SELECT max_per_customer FROM coupons WHERE id = ?');
        $lock->execute([$couponId]);
        // else
        $lock = $db->prepare('SELECT max_per_customer FROM coupons WHERE id = ? FOR UPDATE');
        $lock->execute([$couponId]); // Other orders wait here.
        // endif
        $coupon = $lock->fetchObject() ?: throw new \RuntimeException('No such coupon.');
        $sql = 'SELECT order_id FROM redemptions WHERE coupon_id = ? AND customer_id = ?';
        $select = $db->prepare($sql);
        $select->execute([$couponId, $customerId]);
        $orders = $select->fetchAll(\PDO::FETCH_COLUMN);
        if (in_array($orderId, $orders)) {
            return 'already_redeemed'; // Show the stored order, and create no other.
        }
        if (count($orders) >= $coupon->max_per_customer) {
            return 'customer_limit';
        }
        $take = $db->prepare(
            'UPDATE coupons SET used = used + 1
             WHERE id = ? AND (max_uses IS NULL OR used < max_uses)'
        );
        $take->execute([$couponId]);
        if ($take->rowCount() === 0) {
            return 'used_up';
        }
        $db->prepare('INSERT INTO redemptions (coupon_id, customer_id, order_id) VALUES (?, ?, ?)')
            ->execute([$couponId, $customerId, $orderId]);
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($save() === false) {
            throw new \RuntimeException('The order was not saved.');
        }
        return 'redeemed';
    });
}

// supporting code
/** Gives the use back if $cancel returns true, which means that it cancelled the order. */
function cancelRedemption(
    \PDO $db, int $couponId, int $customerId, int $orderId,
    callable $cancel,
): void {
    transaction($db, function () use ($db, $couponId, $customerId, $orderId, $cancel) {
        $db->prepare('UPDATE coupons SET used = used WHERE id = ?')->execute([$couponId]); // Locks.
        $delete = $db->prepare(
            'DELETE FROM redemptions WHERE coupon_id = ? AND customer_id = ? AND order_id = ?'
        );
        $delete->execute([$couponId, $customerId, $orderId]);
        if ($delete->rowCount() === 0) {
            return; // This is a retry.
        }
        $db->prepare('UPDATE coupons SET used = used - 1 WHERE id = ?')->execute([$couponId]);
        if ($cancel() !== true) {
            throw new \RuntimeException('The order was not cancelled, so it keeps the coupon.');
        }
    });
}
