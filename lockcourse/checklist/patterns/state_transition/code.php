<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/** Returns whether this call made the transition, and the current status. */
function confirmDeposit(\PDO $db, int $depositId): array
{
    return transaction($db, function () use ($db, $depositId) {
        // begin excerpt
        $update = $db->prepare(
            "UPDATE deposits SET status = 'paid' WHERE id = ? AND status = 'pending'"
        );
        $update->execute([$depositId]);
        $changed = $update->rowCount() === 1;
        // end excerpt
        $select = $db->prepare('SELECT status, account_id, cents FROM deposits WHERE id = ?');
        $select->execute([$depositId]);
        $deposit = $select->fetchObject();
        // A row that is still pending was inserted after the UPDATE ran.
        if (!$deposit || $deposit->status === 'pending') {
            throw new \RuntimeException('The deposit was not found. Retry later.');
        }
        // begin excerpt
        if ($changed) { // Only the winner does this, in the same transaction.
            $credit = $db->prepare('UPDATE accounts SET balance = balance + ? WHERE id = ?');
            $credit->execute([$deposit->cents, $deposit->account_id]);
            if ($credit->rowCount() === 0) {
                throw new \RuntimeException('No such account.');
            }
        }
        return ['changed' => $changed, 'status' => $deposit->status];
        // end excerpt
    });
}
