<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/**
 * Returns false if a later fetch was saved first. Acknowledge the event unless this throws.
 *
 * $fetch($id) returns the current state as a string, and throws if it fails.
 */
function fetchLatest(\PDO $db, string $objectId, callable $fetch): bool
{
    $sequence = nextFetchSequence($db, $objectId); // Number this fetch before it starts.
    $state = $fetch($objectId); // Your API call. Ignore the state in the event.
    if (!is_string($state)) {
        throw new \TypeError('$fetch must return the state as a string.');
    }
    return transaction($db, function () use ($db, $objectId, $state, $sequence) {
        // if mysql mariadb postgresql
        // If your reaction reads or writes other rows of the same owner, such as a customer,
        // first lock the owner here with FOR UPDATE. Look up its ID before the transaction.
        // Otherwise two events can miss each other's change, or deadlock on a foreign key.
        // endif
        $update = $db->prepare( // This also locks the row.
            'UPDATE remote_objects SET saved_fetch = ? WHERE id = ? AND saved_fetch < ?'
        );
        $update->execute([$sequence, $objectId, $sequence]);
        if ($update->rowCount() === 0) {
            return false; // A later fetch was saved first.
        }
        $select = $db->prepare('SELECT state FROM remote_objects WHERE id = ?');
        $select->execute([$objectId]);
        [$previous] = $select->fetchAll(\PDO::FETCH_COLUMN);
        $db->prepare('UPDATE remote_objects SET state = ? WHERE id = ?')
            ->execute([$state, $objectId]);
        $select->execute([$objectId]); // The column may reformat the state.
        [$saved] = $select->fetchAll(\PDO::FETCH_COLUMN);
        if ($saved !== $previous) {
            // React to the change here, not after this call. Queue email in an outbox.
            // This is not once-only: a slow reply can bring an old state back for a moment, and
            // the change then repeats. So never move money here.
        }
        return true;
    });
}

function nextFetchSequence(\PDO $db, string $objectId): int
{
    $update = 'UPDATE remote_objects SET started_fetch = started_fetch + 1 WHERE id = ?';
    // `id` is the sender's ID, and must be unique. Add any other required columns.
    // if mysql mariadb
    $insert = 'INSERT INTO remote_objects (id) VALUES (?)'
        . ' ON DUPLICATE KEY UPDATE started_fetch = started_fetch + 1';
    // In one transaction, the UPDATE's gap lock would make two first events deadlock.
    // else
    $insert = 'INSERT INTO remote_objects (id) VALUES (?)'
        . ' ON CONFLICT (id) DO UPDATE SET started_fetch = remote_objects.started_fetch + 1';
    // endif
    return takeSequence($db, $update, $objectId) ?? takeSequence($db, $insert, $objectId);
}

/** Returns null if the statement affected no row. */
function takeSequence(\PDO $db, string $sql, string $objectId): ?int
{
    return transaction($db, function () use ($db, $sql, $objectId) {
        $write = $db->prepare($sql);
        $write->execute([$objectId]);
        if ($write->rowCount() === 0) {
            return null;
        }
        $select = $db->prepare('SELECT started_fetch FROM remote_objects WHERE id = ?');
        $select->execute([$objectId]);
        return (int) $select->fetchColumn();
    });
}
