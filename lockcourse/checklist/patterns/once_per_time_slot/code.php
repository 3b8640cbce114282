<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const PERIOD_SECONDS = 3600;

/** Runs $work for each slot that is due, oldest first. It must write through $db. */
function runDueSlots(\PDO $db, string $name, callable $work): void
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // begin excerpt
    while (($slot = dueSlot($db, $name)) !== null) {
        transaction($db, function () use ($db, $name, $slot, $work) {
            if (recordSlot($db, $name, $slot)) { // Only one server succeeds.
                $work($slot);
            }
        });
    }
    // end excerpt
}

/** Returns the Unix time of the oldest slot that is due, or null. */
function dueSlot(\PDO $db, string $name): ?int
{
    $query = $db->prepare('SELECT next_slot FROM job_schedules WHERE name = ?');
    $query->execute([$name]);
    $row = $query->fetch(\PDO::FETCH_NUM);
    if (!$row) {
        throw new \RuntimeException("Insert a row for $name into job_schedules first.");
    }
    return $row[0] <= time() ? (int) $row[0] : null;
}

/** Returns false if the slot has already run. Commit this together with the work. */
function recordSlot(\PDO $db, string $name, int $slot): bool
{
    // begin excerpt
    $update = $db->prepare(
        'UPDATE job_schedules SET next_slot = ? WHERE name = ? AND next_slot = ?'
    );
    $update->execute([$slot + PERIOD_SECONDS, $name, $slot]);
    return $update->rowCount() === 1;
    // end excerpt
}
