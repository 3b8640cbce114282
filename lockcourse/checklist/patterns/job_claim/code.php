<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const CLAIM_SECONDS = 300; // Longer than the slowest job.
const MAX_CLAIM_ATTEMPTS = 5;
// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const CLAIM_NOW = 'FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))';
// elif sqlite
const CLAIM_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const CLAIM_NOW = 'UNIX_TIMESTAMP()';
// endif

/**
 * Returns 'done' or 'busy'. Retry 'busy' until after the deadline, as its holder may crash.
 * Schedule a task that queues abandonedClaims() again, and alerts on failedClaims().
 *
 * $save must write through $db. Either callback fails by throwing or by returning false.
 *
 * The work can run twice, so change the database only in $save, and give any output file a
 * random name.
// if mysql mariadb
// if companion
 * {{lock_parents}}
// else
 * {{lock_parents}}
// endif
// endif
 */
function runClaimed(\PDO $db, string $key, callable $work, callable $save): string
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    $token = bin2hex(random_bytes(16));
    // if mysql mariadb
    $db->prepare(
        'INSERT INTO job_claims (job_key) VALUES (?)'
        . ' ON DUPLICATE KEY UPDATE job_key = job_key'
    )->execute([$key]);
    // else
    $db->prepare('INSERT INTO job_claims (job_key) VALUES (?) ON CONFLICT DO NOTHING')
        ->execute([$key]);
    // endif
    $update = $db->prepare(
        'UPDATE job_claims SET token = ?, attempts = attempts + 1,'
        . ' expires_at = ' . CLAIM_NOW . ' + ?'
        . ' WHERE job_key = ? AND done = 0 AND expires_at <= ' . CLAIM_NOW
    );
    $update->execute([$token, CLAIM_SECONDS, $key]);
    if ($update->rowCount() === 1) {
        $result = $work(); // No transaction is open during the slow part.
        if ($result === false) {
            throw new \RuntimeException("The job $key failed.");
        }
        completeClaim($db, $key, $token, fn () => $save($result));
    }
    $query = $db->prepare('SELECT done FROM job_claims WHERE job_key = ?');
    $query->execute([$key]);
    return $query->fetchColumn() ? 'done' : 'busy';
}

/** Runs $save unless another worker has taken over the claim. */
function completeClaim(\PDO $db, string $key, string $ownerToken, callable $save): void
{
    transaction($db, function () use ($db, $key, $ownerToken, $save) {
        $update = $db->prepare('UPDATE job_claims SET done = 1 WHERE job_key = ? AND token = ?');
        $update->execute([$key, $ownerToken]);
        if ($update->rowCount() === 1 && $save() === false) {
            throw new \RuntimeException("The result of $key was not saved.");
        }
    });
}

// supporting code

/** Returns the keys whose jobs a scheduled task should queue again. Each retry waits longer. */
function abandonedClaims(\PDO $db): array
{
    $isDue = 'expires_at + (attempts - 1) * 600 <= ' . CLAIM_NOW;
    return expiredClaims($db, "$isDue AND attempts < " . MAX_CLAIM_ATTEMPTS);
}

/** Alert a person to these keys. Their jobs keep failing, and are no longer queued again. */
function failedClaims(\PDO $db): array
{
    return expiredClaims($db, 'attempts >= ' . MAX_CLAIM_ATTEMPTS);
}

function expiredClaims(\PDO $db, string $condition): array
{
    return $db->query(
        "SELECT job_key FROM job_claims WHERE done = 0 AND $condition"
        . ' AND expires_at <= ' . CLAIM_NOW
    )->fetchAll(\PDO::FETCH_COLUMN);
}
