<?php

require_once __DIR__ . '/../../../code/includes/call_or_throw.php';

const REFRESH_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]; // Before each attempt.

/** Call this in the transaction that makes the change, instead of dispatching a job. */
function requestRefresh(\PDO $db, string $name): void
{
    $db->prepare(
        'INSERT INTO refreshes (name) VALUES (?)'
        // if postgresql
        . ' ON CONFLICT (name) DO UPDATE SET requested = refreshes.requested + 1, attempts = 0'
        // else
        . ' ON DUPLICATE KEY UPDATE requested = requested + 1, attempts = 0'
        // endif
    )->execute([$name]);
}

/** Run this on a schedule. A name that fails stays pending, and does not hold up the others. */
function runPendingRefreshes(\PDO $db, callable $work, string $prefix = ''): void
{
    $query = $db->query('SELECT name FROM refreshes WHERE requested > completed');
    foreach ($query->fetchAll(\PDO::FETCH_COLUMN) as $name) {
        if (!str_starts_with($name, $prefix)) {
            continue; // It belongs to another kind of job.
        }
        try {
            refreshIfRequested($db, $name, $work);
        } catch (\Throwable $error) {
            $firstError ??= $error;
        }
    }
    if (isset($firstError)) {
        throw $firstError;
    }
}

/** Returns true if $work ran. It must load the current data. */
function refreshIfRequested(\PDO $db, string $name, callable $work): bool
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // if postgresql
    $acquire = $db->prepare('SELECT pg_try_advisory_lock(hashtextextended(?, 0))');
    $release = $db->prepare('SELECT pg_advisory_unlock(hashtextextended(?, 0))');
    // else
    // Lock names are server-wide, and MySQL limits them to 64 characters.
    $acquire = $db->prepare("SELECT GET_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256), 0)");
    $release = $db->prepare("SELECT RELEASE_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256))");
    // endif
    $acquire->execute(["refresh:$name"]);
    if (!$acquire->fetchColumn()) {
        return false; // Another worker is running. The request stays in the table.
    }
    try {
        $select = $db->prepare('SELECT * FROM refreshes WHERE name = ? AND requested > completed');
        $select->execute([$name]);
        $seen = $select->fetch(\PDO::FETCH_OBJ);
        if (!$seen || $seen->attempted_at + (REFRESH_DELAYS[$seen->attempts] ?? INF) > time()) {
            return false;
        }
        $db->prepare('UPDATE refreshes SET attempts = attempts + 1, attempted_at = ?'
            . ' WHERE name = ?')->execute([time(), $name]);
        callOrThrow($work, $name); // Your job, which loads the current data.
        // A change during the work has raised `requested` further, so it stays pending.
        $db->prepare('UPDATE refreshes SET completed = ? WHERE name = ?')
            ->execute([$seen->requested, $name]);
        return true;
    } finally {
        $release->execute(["refresh:$name"]);
    }
}
