<?php

// if mysql mariadb
require_once __DIR__ . '/../../code/includes/transaction.php';

// endif
/** Returns false for an outdated or repeated event. Acknowledge it unless this throws. */
function applyIfNewer(\PDO $db, string $shipmentId, string $state, int $version): bool
{
    if ($version < 0) {
        throw new \InvalidArgumentException('The version must not be negative.');
    }
    // if mysql mariadb
    if (!$db->inTransaction()) {
        return transaction($db, fn () => applyIfNewer($db, $shipmentId, $state, $version));
    }
    // endif
    // begin excerpt
    // if mysql mariadb
    $db->prepare( // Creates the row for the first event, or locks the existing row.
        'INSERT INTO shipments (id, state, version) VALUES (?, ?, -1)
         ON DUPLICATE KEY UPDATE id = id'
    )->execute([$shipmentId, $state]);
    $update = $db->prepare(
        'UPDATE shipments SET state = ?, version = ? WHERE id = ? AND version < ?'
    );
    $update->execute([$state, $version, $shipmentId, $version]);
    // else
    $update = $db->prepare(
        'INSERT INTO shipments (id, state, version) VALUES (?, ?, ?)
         ON CONFLICT (id) DO UPDATE SET state = excluded.state, version = excluded.version
         WHERE shipments.version < excluded.version'
    );
    $update->execute([$shipmentId, $state, $version]);
    // endif
    return $update->rowCount() === 1;
    // end excerpt
}
