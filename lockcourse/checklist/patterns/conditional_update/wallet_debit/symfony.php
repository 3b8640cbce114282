<?php

use Doctrine\ORM\EntityManagerInterface;

// if mysql mariadb
require_once __DIR__ . '/../../../code/includes/wrap_in_transaction.php';
// endif

/**
 * Returns false if it is refused. $seenBalance is what the form showed, if there is one.
 * {{once_in_callback}}
 * Change entities only there, and refresh() any that you loaded earlier.
 */
function debit(
    EntityManagerInterface $em, int $walletId, string $operationId, int $amount,
    callable $save, ?int $seenBalance = null,
): bool {
    if ($amount < 1) {
        throw new \InvalidArgumentException('The amount must be positive.');
    }
    $db = $em->getConnection();
    if ($db->isTransactionActive()) { // As with the doctrine_transaction middleware.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    if (!$em->isOpen()) { // The flush would fail only after $save has run.
        throw new \RuntimeException('The EntityManager is closed. Retry the request.');
    }
    // if mysql mariadb
    // {{read_committed}}
    $db->executeStatement('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    $work = function () use ($db, $walletId, $operationId, $amount, $save, $seenBalance) {
        // if postgresql
        $db->executeStatement('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // if sqlite
        $lock = 'UPDATE wallets SET id = id WHERE id = ? RETURNING balance';
        // else
        $lock = 'SELECT balance FROM wallets WHERE id = ? FOR UPDATE';
        // endif
        [$balance] = $db->fetchNumeric($lock, [$walletId]) // Other debits wait here.
            ?: throw new \RuntimeException('No such wallet.');
        $entry = 'SELECT amount FROM ledger WHERE wallet_id = ? AND operation_id = ?';
        if ($recorded = $db->fetchOne($entry, [$walletId, $operationId])) {
            if ((int) $recorded !== -$amount) {
                throw new \InvalidArgumentException('A different amount needs a new ID.');
            }
            // A retry succeeds, unless the debit was reversed.
            return !$db->fetchOne($entry, [$walletId, "reversal:$operationId"]);
        }
        if ($balance < $amount || ($seenBalance !== null && $seenBalance != $balance)) {
            return false; // Too little is left, or the form is outdated.
        }
        $db->executeStatement(
            'UPDATE wallets SET balance = balance - ? WHERE id = ?', [$amount, $walletId],
        );
        $db->insert('ledger', [
            'wallet_id' => $walletId, 'operation_id' => $operationId, 'amount' => -$amount,
        ]);
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($save() === false) {
            throw new \RuntimeException('$save returned false.');
        }
        return true;
    };
    return $em->wrapInTransaction($work);
}

// if reversal
// separate code
// if mysql mariadb
require_once __DIR__ . '/../../../code/includes/transactional.php';
// endif

/** Credits a debit back once. This also works inside your transaction. */
function reverseDebit(EntityManagerInterface $em, int $walletId, string $operationId): void
{
    $em->getConnection()->transactional(function ($db) use ($walletId, $operationId) {
        // if sqlite
        $db->executeStatement('UPDATE wallets SET id = id WHERE id = ?', [$walletId])
            ?: throw new \RuntimeException('No such wallet.'); // SQLite locks on a write.
        // else
        $db->fetchOne('SELECT 1 FROM wallets WHERE id = ? FOR UPDATE', [$walletId])
            ?: throw new \RuntimeException('No such wallet.');
        // endif
        $entry = 'SELECT amount FROM ledger WHERE wallet_id = ? AND operation_id = ?';
        $recorded = $db->fetchOne($entry, [$walletId, $operationId])
            ?: throw new \RuntimeException("There is no debit $operationId.");
        if ($db->fetchOne($entry, [$walletId, "reversal:$operationId"])) {
            return;
        }
        $db->insert('ledger', [
            'wallet_id' => $walletId,
            'operation_id' => "reversal:$operationId",
            'amount' => -$recorded,
        ]);
        $db->executeStatement(
            'UPDATE wallets SET balance = balance + ? WHERE id = ?', [-$recorded, $walletId],
        );
    });
}
// endif
