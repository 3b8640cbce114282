<?php
// Table: customers(id, credit).

/** Deducts the price, which is positive. Returns false if the credit is too low. */
function spendCredit(\PDO $db, int $customerId, int $price): bool
{
    $update = $db->prepare(
        'UPDATE customers SET credit = credit - ? WHERE id = ? AND credit >= ?'
    );
    $update->execute([$price, $customerId, $price]);
    return $update->rowCount() === 1;
}
