<?php
// Tables: gift_cards(id, balance) and customers(id, credit).

/** Moves the card's balance to the customer's credit, and returns the amount. */
function cashIn(\PDO $db, int $cardId, int $customerId): int
{
    return transaction($db, function () use ($db, $cardId, $customerId) {
        $select = $db->prepare('SELECT balance FROM gift_cards WHERE id = ? FOR UPDATE');
        $select->execute([$cardId]);
        $amount = (int) $select->fetchColumn();
        if ($amount === 0) {
            return 0;
        }
        $db->prepare('UPDATE gift_cards SET balance = 0 WHERE id = ?')
            ->execute([$cardId]);
        $credit = $db->prepare('UPDATE customers SET credit = credit + ? WHERE id = ?');
        $credit->execute([$amount, $customerId]);
        if ($credit->rowCount() !== 1) {
            throw new \OutOfBoundsException("Unknown customer $customerId");
        }
        return $amount;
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
