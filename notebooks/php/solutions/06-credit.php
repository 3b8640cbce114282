<?php
// Tables: returns(id, customer_id, amount, state) and customers(id, credit).

/** Adds a return's amount to the customer's credit. Returns 'ack', or 'requeue' to run again. */
function creditReturn(\PDO $db, \Redis $redis, int $returnId): string
{
    transaction($db, function () use ($db, $returnId) {
        $record = $db->prepare(
            "UPDATE returns SET state = 'credited' WHERE id = ? AND state = 'pending'"
        );
        $record->execute([$returnId]);
        if ($record->rowCount() === 1) { // 0 means that another delivery has done the work.
            // Read only now, so that nobody can change the amount.
            $select = $db->prepare('SELECT customer_id, amount FROM returns WHERE id = ?');
            $select->execute([$returnId]);
            [$customerId, $amount] = $select->fetch();
            $db->prepare('UPDATE customers SET credit = credit + ? WHERE id = ?')
                ->execute([$amount, $customerId]);
        }
    });
    return 'ack';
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
