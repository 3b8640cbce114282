<?php

// if quota
require_once __DIR__ . '/../../code/includes/transaction.php';

/** Returns false if too little of the period's allowance is left. */
function takeAllowance(\PDO $db, int $userId, string $period, int $amount, int $allowance): bool
{
    if ($amount < 1) {
        throw new \InvalidArgumentException('The amount must be positive.');
    }
    return transaction($db, function () use ($db, $userId, $period, $amount, $allowance) {
        $db->prepare( // Creates the row if necessary, and locks it in either case.
            'INSERT INTO usage_counts (user_id, period_key, used) VALUES (?, ?, 0)'
            // if mysql mariadb
            . ' ON DUPLICATE KEY UPDATE used = used'
            // else
            . ' ON CONFLICT (user_id, period_key) DO UPDATE SET used = usage_counts.used'
            // endif
        )->execute([$userId, $period]);
        $update = $db->prepare(
            'UPDATE usage_counts SET used = used + ?
             WHERE user_id = ? AND period_key = ? AND used <= ?'
        );
        $update->execute([$amount, $userId, $period, $allowance - $amount]);
        return $update->rowCount() === 1; // False: refuse the request.
    });
}
// elif coupon
/** Returns false if the limit would be exceeded, or the coupon is missing. */
function useCoupon(\PDO $db, int $couponId, int|float $amount): bool
{
    if (!is_int($amount) || $amount < 1) { // An int parameter would cut off a fraction.
        throw new \InvalidArgumentException('The amount must be a positive whole number.');
    }
    $update = $db->prepare(
        'UPDATE coupons SET used = used + ?
         WHERE id = ? AND (max_uses IS NULL OR used + ? <= max_uses)'
    );
    $update->execute([$amount, $couponId, $amount]);
    return $update->rowCount() === 1; // False: refuse the discount.
}
// else
/** Returns false if too little is left, or the row is missing. */
function takeStock(\PDO $db, int $productId, int $quantity): bool
{
    if ($quantity < 1) {
        throw new \InvalidArgumentException('The quantity must be positive.');
    }
    $update = $db->prepare(
        'UPDATE products SET stock = stock - ? WHERE id = ? AND stock >= ?'
    );
    $update->execute([$quantity, $productId, $quantity]);
    return $update->rowCount() === 1; // False: refuse the request.
}
// endif
