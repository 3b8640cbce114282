<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/**
 * Returns false if it is refused or was reversed. $save runs in a new debit's transaction.
 *
 * Pass what the form showed as $seenBalance, to refuse an outdated form.
 * {{once_in_callback}}
 */
function debit(
    \PDO $db, int $walletId, string $operationId, int $amount,
    callable $save, ?int $seenBalance = null,
): bool {
    if ($amount < 1) {
        throw new \InvalidArgumentException('The amount must be positive.');
    }
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // {{read_committed}}
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    $work = function () use ($db, $walletId, $operationId, $amount, $save, $seenBalance) {
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        $balance = lockWallet($db, $walletId); // Other debits wait here.
        $recorded = ledgerAmount($db, $walletId, $operationId); // This ID's entry, or null.
        if ($recorded !== null && $recorded !== -$amount) {
            throw new \InvalidArgumentException('A different amount needs a new operation ID.');
        }
        if ($recorded !== null) { // A retry succeeds, unless the debit was reversed.
            return ledgerAmount($db, $walletId, "reversal:$operationId") === null;
        }
        if ($seenBalance !== null && $seenBalance !== $balance) {
            return false; // The form is outdated.
        }
        $sql = 'UPDATE wallets SET balance = balance - ? WHERE id = ? AND balance >= ?';
        $update = $db->prepare($sql);
        $update->execute([$amount, $walletId, $amount]);
        if ($update->rowCount() === 0) {
            return false; // Too little is left.
        }
        $db->prepare('INSERT INTO ledger (wallet_id, operation_id, amount) VALUES (?, ?, ?)')
            ->execute([$walletId, $operationId, -$amount]);
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($save() === false) {
            throw new \RuntimeException('$save returned false.');
        }
        return true;
    };
    return transaction($db, $work);
}

// supporting code
function lockWallet(\PDO $db, int $walletId): int
{
    // if sqlite
    $db->prepare('UPDATE wallets SET id = id WHERE id = ?')->execute([$walletId]); // Locks.
    $lock = $db->prepare('SELECT balance FROM wallets WHERE id = ?');
    // else
    $lock = $db->prepare('SELECT balance FROM wallets WHERE id = ? FOR UPDATE');
    // endif
    $lock->execute([$walletId]);
    return $lock->fetchAll(\PDO::FETCH_COLUMN)[0] ?? throw new \RuntimeException('No such wallet.');
}

function ledgerAmount(\PDO $db, int $walletId, string $operationId): ?int
{
    $entry = $db->prepare('SELECT amount FROM ledger WHERE wallet_id = ? AND operation_id = ?');
    $entry->execute([$walletId, $operationId]);
    return $entry->fetchAll(\PDO::FETCH_COLUMN)[0] ?? null;
}

// if reversal
// separate code
require_once __DIR__ . '/../../../code/includes/savepoint.php';

/** Credits a debit back once. This also works inside your transaction. */
function reverseDebit(\PDO $db, int $walletId, string $operationId): void
{
    atomic($db, function () use ($db, $walletId, $operationId) {
        lockWallet($db, $walletId);
        $recorded = ledgerAmount($db, $walletId, $operationId)
            ?? throw new \RuntimeException("There is no debit $operationId.");
        if (ledgerAmount($db, $walletId, "reversal:$operationId") === null) {
            $db->prepare('INSERT INTO ledger (wallet_id, operation_id, amount) VALUES (?, ?, ?)')
                ->execute([$walletId, "reversal:$operationId", -$recorded]);
            $db->prepare('UPDATE wallets SET balance = balance + ? WHERE id = ?')
                ->execute([-$recorded, $walletId]);
        }
    });
}
// endif
