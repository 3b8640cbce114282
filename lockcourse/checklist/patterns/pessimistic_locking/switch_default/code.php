<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/** Returns false if the user has no such address. */
function makeDefault(\PDO $db, int $userId, int $addressId): bool
{
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // {{read_committed}}
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    return transaction($db, function () use ($db, $userId, $addressId) {
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // Lock the user first, so that their other requests wait.
        // if sqlite
        $db->prepare('UPDATE users SET id = id WHERE id = ?')->execute([$userId]); // Locks.
        $lock = $db->prepare('SELECT id FROM users WHERE id = ?');
        // else
        $lock = $db->prepare('SELECT id FROM users WHERE id = ? FOR UPDATE');
        // endif
        $lock->execute([$userId]);
        if ($lock->fetchColumn() === false) {
            throw new \RuntimeException('No such user.');
        }
        $select = $db->prepare(
            'SELECT id FROM addresses WHERE id = ? AND user_id = ? AND deleted_at IS NULL'
        );
        $select->execute([$addressId, $userId]);
        if ($select->fetchColumn() === false) {
            return false; // Keep the old default.
        }
        $db->prepare(
            'UPDATE addresses SET is_default = FALSE WHERE user_id = ? AND is_default = TRUE'
        )->execute([$userId]);
        $db->prepare('UPDATE addresses SET is_default = TRUE WHERE id = ?')->execute([$addressId]);
        return true;
    });
}
