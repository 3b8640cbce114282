<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/** Returns true if this call finished the batch. $finalStep must write through $db. */
function finishItem(\PDO $db, int $batchId, int $itemId, callable $finalStep): bool
{
    return transaction($db, function () use ($db, $batchId, $itemId, $finalStep) {
        $mark = $db->prepare(
            'UPDATE batch_items SET done = 1 WHERE batch_id = ? AND item_id = ? AND done = 0'
        );
        $mark->execute([$batchId, $itemId]);
        if ($mark->rowCount() === 0) {
            $row = $db->prepare('SELECT done FROM batch_items WHERE batch_id = ? AND item_id = ?');
            $row->execute([$batchId, $itemId]);
            $row->fetchColumn() ?: throw new \LogicException("Batch $batchId has no item $itemId.");
            return false; // A retried job must not count twice.
        }
        // The batch stays locked until the commit, so exactly one job reads 0.
        $db->prepare('UPDATE batches SET remaining = remaining - 1 WHERE id = ?')
            ->execute([$batchId]);
        $select = $db->prepare('SELECT remaining FROM batches WHERE id = ?');
        $select->execute([$batchId]);
        $isLast = (int) $select->fetchColumn() === 0;
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($isLast && $finalStep() === false) { // Your last step. It commits with the count.
            throw new \RuntimeException('The final step failed, so finish this item again.');
        }
        return $isLast;
    });
}

/** Call this before you dispatch the first job. */
function createBatch(\PDO $db, int $batchId, array $itemIds): void
{
    if (!$itemIds) {
        throw new \InvalidArgumentException('The batch is empty, so run the final step directly.');
    }
    transaction($db, function () use ($db, $batchId, $itemIds) {
        $db->prepare('INSERT INTO batches (id, remaining) VALUES (?, ?)')
            ->execute([$batchId, count($itemIds)]);
        $insert = $db->prepare('INSERT INTO batch_items (batch_id, item_id) VALUES (?, ?)');
        foreach ($itemIds as $itemId) {
            $insert->execute([$batchId, $itemId]);
        }
    });
}
