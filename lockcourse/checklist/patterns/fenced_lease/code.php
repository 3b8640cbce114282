<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const TTL_SECONDS = 60; // Longer than the longest gap between two fenced writes.
// if wait
const WAIT_SECONDS = 10;
// elif requeue
const RETRY_SECONDS = 15;
// endif
// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const LEASE_NOW = 'FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))';
// elif sqlite
const LEASE_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const LEASE_NOW = 'UNIX_TIMESTAMP()';
// endif

/** Returns true if $work ran. It receives the token, and must write with fencedWrite(). */
function runWithLease(
    \PDO $db,
    string $name,
    callable $work,
    // if requeue
    object $job,
    // endif
): bool {
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS;
    while (!($token = acquireLease($db, $name))) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("$name is still locked.");
        }
        usleep(random_int(100_000, 300_000));
    }
    // else
    if (!($token = acquireLease($db, $name))) {
        // if requeue
        // if laravel
        $job->release(RETRY_SECONDS); // Keep the message, because the holder may crash.
        // else
        $job->requeue(RETRY_SECONDS); // Keep the message, because the holder may crash.
        // endif
        // endif
        return false;
    }
    // endif
    try {
        if ($work($token) === false) {
            throw new \RuntimeException("The work on $name failed.");
        }
    } finally {
        $db->prepare('UPDATE leases SET expires_at = 0 WHERE name = ? AND token = ?')
            ->execute([$name, $token]);
    }
    // if requeue
    // if laravel
    $job->delete();
    // else
    $job->acknowledge();
    // endif
    // endif
    return true;
}

/** Returns a new fencing token, or null if the lease is held. */
function acquireLease(\PDO $db, string $name): ?int
{
    return transaction($db, function () use ($db, $name) {
        // if mysql mariadb
        $db->prepare('INSERT INTO leases (name) VALUES (?) ON DUPLICATE KEY UPDATE name = name')
            ->execute([$name]);
        // else
        $db->prepare('INSERT INTO leases (name) VALUES (?) ON CONFLICT DO NOTHING')
            ->execute([$name]);
        // endif
        $update = $db->prepare(
            'UPDATE leases SET token = token + 1, expires_at = ' . LEASE_NOW . ' + ?'
            . ' WHERE name = ? AND expires_at <= ' . LEASE_NOW
        );
        $update->execute([TTL_SECONDS, $name]);
        if ($update->rowCount() === 0) {
            return null;
        }
        $query = $db->prepare('SELECT token FROM leases WHERE name = ?');
        $query->execute([$name]);
        return (int) $query->fetchColumn();
    });
}

/** Renews the lease. $write runs in the same transaction, and must write through $db. */
function fencedWrite(\PDO $db, string $name, int $token, callable $write): mixed
{
    return transaction($db, function () use ($db, $name, $token, $write) {
        $update = $db->prepare(
            'UPDATE leases SET expires_at = ' . LEASE_NOW . ' + ?, renewals = renewals + 1'
            . ' WHERE name = ? AND token = ? AND expires_at > 0'
        );
        $update->execute([TTL_SECONDS, $name, $token]);
        if ($update->rowCount() === 0) {
            throw new \RuntimeException("The lease on $name was lost. Stop this run.");
        }
        // $write() saves your batch. The lease's row stays locked, so no takeover can intervene.
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if (($result = $write()) === false) {
            throw new \RuntimeException('The write failed, so it was rolled back.');
        }
        return $result;
    });
}
