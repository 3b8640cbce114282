<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/** Returns the ID of the contact's newest open conversation. */
function findOrCreateConversation(\PDO $db, int $contactId): int
{
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // {{read_committed}}
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    return transaction($db, function () use ($db, $contactId) { // BEGIN, then COMMIT or ROLLBACK.
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // if sqlite
        $lock = $db->prepare('UPDATE contacts SET id = id WHERE id = ?'); // Takes the write lock.
        // else
        $lock = $db->prepare('SELECT id FROM contacts WHERE id = ? FOR UPDATE');
        // endif
        $lock->execute([$contactId]);
        if ($lock->rowCount() === 0) {
            throw new \RuntimeException('No such contact.');
        }
        // Look only once you hold the lock.
        $existing = openConversation($db, $contactId);
        if ($existing !== null) {
            return $existing;
        }
        $db->prepare("INSERT INTO conversations (contact_id, status) VALUES (?, 'open')")
            ->execute([$contactId]);
        return openConversation($db, $contactId);
    });
}

function openConversation(\PDO $db, int $contactId): ?int
{
    $select = $db->prepare(
        "SELECT MAX(id) FROM conversations
         WHERE contact_id = ? AND status = 'open' AND deleted_at IS NULL"
    );
    $select->execute([$contactId]);
    $id = $select->fetchColumn();
    return $id === null ? null : (int) $id;
}
