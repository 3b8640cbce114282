<?php

const MAX_PUSHES = 5;

/** Call this in your change's transaction. Store a deletion as a state too. */
function setDesiredState(\PDO $db, string $itemId, string $state): void
{
    $db->prepare(
        'INSERT INTO desired_states (id, state, version) VALUES (?, ?, 1)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE state = ?, version = version + 1'
        // else
        . ' ON CONFLICT (id) DO UPDATE SET state = ?, version = desired_states.version + 1'
        // endif
    )->execute([$itemId, $state, $state]);
}

/**
 * Call this after each commit, and periodically for every row.
 *
 * Returns 'done' or 'requeue'. $send($id, $state, $version) must throw if it fails.
 */
function pushState(\PDO $db, string $itemId, callable $send): string
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // begin excerpt
    [$state, $version] = readDesiredState($db, $itemId);
    for ($push = 0; $push < MAX_PUSHES; $push++) {
        $send($itemId, $state, $version); // The whole state, never a difference.
        $sentVersion = $version;
        [$state, $version] = readDesiredState($db, $itemId);
        if ($version === $sentVersion) {
            return 'done';
        }
        // We may have overwritten a newer state, so send again.
    }
    return 'requeue';
    // end excerpt
}

function readDesiredState(\PDO $db, string $itemId): array
{
    $select = $db->prepare('SELECT state, version FROM desired_states WHERE id = ?');
    $select->execute([$itemId]);
    return $select->fetch(\PDO::FETCH_NUM)
        ?: throw new \LogicException("Set the state of $itemId before pushing it.");
}
