<?php

require_once __DIR__ . '/../../code/includes/savepoint.php';

// if refund
/** Returns false for a duplicate. The ID and the changes commit together. */
function bookRefund(\PDO $db, string $refundId, int $paymentId, int $cents): bool
{
    $operationId = "refund:$refundId";
    // atomic() is a transaction, or a savepoint in yours.
    return atomic($db, function () use ($db, $operationId, $refundId, $paymentId, $cents) {
        // if mysql mariadb
        try { // A concurrent duplicate waits here.
            $db->prepare('INSERT INTO processed_events (event_id) VALUES (?)')
                ->execute([$operationId]);
        } catch (\PDOException $error) {
            if ($error->errorInfo[1] === 1062) { // Duplicate key.
                return false;
            }
            throw $error;
        }
        // else
        $insert = $db->prepare( // A concurrent duplicate waits here.
            'INSERT INTO processed_events (event_id) VALUES (?) ON CONFLICT DO NOTHING'
        );
        $insert->execute([$operationId]);
        if ($insert->rowCount() === 0) {
            return false;
        }
        // endif
        // Only the first call with this ID gets here. Make all your database changes here.
        // To give up, throw. A return would commit the ID, and the retry would be skipped.
        // if mysql mariadb
        // if companion
        // {{lock_parents}}
        // else
        // {{lock_parents}}
        // endif
        // endif
        // Add in SQL, because another refund can change the total concurrently.
        $add = $db->prepare('UPDATE payments SET refunded_cents = refunded_cents + ? WHERE id = ?');
        $add->execute([$cents, $paymentId]);
        if ($cents !== 0 && $add->rowCount() === 0) {
            throw new \RuntimeException('No such payment.'); // Rolls back the ID too.
        }
        $db->prepare('INSERT INTO refunds (provider_id, payment_id, cents) VALUES (?, ?, ?)')
            ->execute([$refundId, $paymentId, $cents]);
        return true;
    });
}
// else
/** Returns false for a duplicate. The ID and the changes commit together. */
function creditWallet(\PDO $db, string $operationId, int $walletId, int $cents): bool
{
    // atomic() is a transaction, or a savepoint in yours.
    return atomic($db, function () use ($db, $operationId, $walletId, $cents) {
        // if mysql mariadb
        try { // A concurrent duplicate waits here.
            $db->prepare('INSERT INTO processed_events (event_id) VALUES (?)')
                ->execute([$operationId]);
        } catch (\PDOException $error) {
            if ($error->errorInfo[1] === 1062) { // Duplicate key.
                return false;
            }
            throw $error;
        }
        // else
        $insert = $db->prepare( // A concurrent duplicate waits here.
            'INSERT INTO processed_events (event_id) VALUES (?) ON CONFLICT DO NOTHING'
        );
        $insert->execute([$operationId]);
        if ($insert->rowCount() === 0) {
            return false;
        }
        // endif
        // Only the first call with this ID gets here. Make all your database changes here.
        // To give up, throw. A return would commit the ID, and the retry would be skipped.
        // if mysql mariadb
        // if companion
        // {{lock_parents}}
        // else
        // {{lock_parents}}
        // endif
        // endif
        // Add in SQL, because calls with other IDs run concurrently.
        $update = $db->prepare('UPDATE wallets SET balance = balance + ? WHERE id = ?');
        $update->execute([$cents, $walletId]);
        if ($cents !== 0 && $update->rowCount() === 0) {
            throw new \RuntimeException('No such wallet.'); // Rolls back the ID too.
        }
        return true;
    });
}
// endif

// supporting code

/** The same for any other change. Returns false for a duplicate. */
function processOnce(\PDO $db, string $operationId, callable $work): bool
{
    return atomic($db, function () use ($db, $operationId, $work) { // A transaction or a savepoint.
        // if mysql mariadb
        try { // A concurrent duplicate waits here.
            $db->prepare('INSERT INTO processed_events (event_id) VALUES (?)')
                ->execute([$operationId]);
        } catch (\PDOException $error) {
            if ($error->errorInfo[1] === 1062) { // Duplicate key.
                return false;
            }
            throw $error;
        }
        // else
        $insert = $db->prepare( // A concurrent duplicate waits here.
            'INSERT INTO processed_events (event_id) VALUES (?) ON CONFLICT DO NOTHING'
        );
        $insert->execute([$operationId]);
        if ($insert->rowCount() === 0) {
            return false;
        }
        // endif
        if ($work() === false) { // Roll back the ID, or a retry would look like a success.
            throw new OperationRejected("Operation $operationId was rejected.");
        }
        return true;
    });
}

class OperationRejected extends \RuntimeException
{
}
