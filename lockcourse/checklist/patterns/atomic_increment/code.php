<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/** Adds $delta, which may be negative, and returns the new total. */
function increment(\PDO $db, int $counterId, int $delta): int
{
    if (!$db->inTransaction()) { // Keep the row locked until the total has been read.
        return transaction($db, fn () => increment($db, $counterId, $delta));
    }
    // begin excerpt
    $upsert = $db->prepare(
        'INSERT INTO counters (id, total) VALUES (:id, :initial)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE total = total + :delta'
        // else
        . ' ON CONFLICT (id) DO UPDATE SET total = counters.total + :delta'
        // endif
    );
    $upsert->execute(['id' => $counterId, 'initial' => $delta, 'delta' => $delta]);
    // end excerpt
    // if mysql mariadb
    $select = $db->prepare('SELECT total FROM counters WHERE id = ? FOR UPDATE');
    // else
    $select = $db->prepare('SELECT total FROM counters WHERE id = ?');
    // endif
    $select->execute([$counterId]);
    return (int) $select->fetchColumn();
}
