<?php
// Chapter 06: fix creditReturn(). Save this file, and then run the exercise's cell again.
// The grader shows what you echo. $db is PDO, and Laravel is not loaded.
// Tables: returns(id, customer_id, amount, state) and customers(id, credit).
// The grader provides chapter 02's acquireLock() and releaseLock(), in case you want to try a lock.

/** Adds a return's amount to the customer's credit. Returns 'ack', or 'requeue' to run again. */
function creditReturn(\PDO $db, \Redis $redis, int $returnId): string
{
    $select = $db->prepare('SELECT customer_id, amount, state FROM returns WHERE id = ?');
    $select->execute([$returnId]);
    [$customerId, $amount, $state] = $select->fetch();
    if ($state === 'pending') {
        $db->prepare('UPDATE customers SET credit = credit + ? WHERE id = ?')
            ->execute([$amount, $customerId]);
        $db->prepare("UPDATE returns SET state = 'credited' WHERE id = ?")->execute([$returnId]);
    }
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
