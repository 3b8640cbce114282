<?php
// Tables: customers(id, credit) and cards(id, customer_id).

/**
 * Removes the card and returns true, unless it is the customer's last one.
 * The caller has checked that the card belongs to the customer.
 */
function removeCard(\PDO $db, int $customerId, int $cardId): bool
{
    return transaction($db, function () use ($db, $customerId, $cardId) {
        // Lock before the first plain SELECT, which is when MySQL takes its snapshot.
        $db->prepare('SELECT id FROM customers WHERE id = ? FOR UPDATE')
            ->execute([$customerId]);
        $count = $db->prepare('SELECT COUNT(*) FROM cards WHERE customer_id = ?');
        $count->execute([$customerId]);
        if ((int) $count->fetchColumn() < 2) {
            return false;
        }
        $db->prepare('DELETE FROM cards WHERE id = ?')->execute([$cardId]);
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
