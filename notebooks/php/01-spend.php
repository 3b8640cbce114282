<?php
// Make this function safe for concurrent workers, without using Redis.
// Table: customers(id, credit).

/** Deducts the price, which is positive. Returns false if the credit is too low. */
function spendCredit(\PDO $db, int $customerId, int $price): bool
{
    $select = $db->prepare('SELECT credit FROM customers WHERE id = ?');
    $select->execute([$customerId]);
    $credit = (int) $select->fetchColumn();
    if ($credit < $price) {
        return false;
    }
    $db->prepare('UPDATE customers SET credit = ? WHERE id = ?')
        ->execute([$credit - $price, $customerId]);
    return true;
}
