<?php

require_once __DIR__ . '/../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../code/includes/report_error.php';

const OUTBOX_RETRY_SECONDS = 60; // Longer than the timeout of $send.
const OUTBOX_MAX_RETRY_SECONDS = 36000;

function addToOutbox(\PDO $db, string $payload): void
{
    if (!$db->inTransaction()) {
        throw new \LogicException('Add the message in the same transaction as the change.');
    }
    $db->prepare('INSERT INTO outbox (id, payload, due_at) VALUES (?, ?, ?)')
        ->execute([bin2hex(random_bytes(16)), $payload, time()]);
}

/**
 * Run this every minute. Its retries end, so alert on rows that stay in the table.
 * $send($key, $payload) returns your mailer's or HTTP client's result.
 */
function relayOutbox(\PDO $db, callable $send): void
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $due = $db->prepare(
        'SELECT id, payload, attempts, due_at FROM outbox WHERE due_at <= ?
         ORDER BY due_at LIMIT 100'
    );
    $claim = $db->prepare(
        'UPDATE outbox SET attempts = attempts + 1, due_at = ? WHERE id = ? AND attempts = ?'
    );
    $due->execute([time()]);
    foreach ($due->fetchAll(\PDO::FETCH_NUM) as [$id, $payload, $attempts, $dueAt]) {
        // if keyed
        // Retry only on time, so that the provider has to remember a key for about two hours.
        $maySend = $attempts == 0 || ($attempts < 5 && time() <= $dueAt + 600); // For Stripe, 7.
        // else
        $maySend = $attempts < 8; // The last attempt comes after 25 hours.
        // endif
        if (!$maySend) {
            parkMessage($db, $id, new \RuntimeException('It may not be retried.'));
            continue;
        }
        $claim->execute([nextAttemptAt($attempts), $id, $attempts]);
        if ($claim->rowCount() === 0) {
            continue; // Another relay claimed it.
        }
        try {
            callOrThrow($send, $id, $payload); // The ID is the idempotency key.
            $db->prepare('DELETE FROM outbox WHERE id = ?')->execute([$id]);
        } catch (UnclearResult $error) {
            parkMessage($db, $id, $error); // It may have arrived.
        } catch (\Throwable $error) {
            reportError("Outbox message $id failed.", $error);
        }
    }
}

// supporting code

/** The delay grows fourfold with each attempt, up to a limit. */
function nextAttemptAt(int $attempts): int
{
    return time() + min(OUTBOX_RETRY_SECONDS * 4 ** $attempts, OUTBOX_MAX_RETRY_SECONDS);
}

/** Keeps the message for a person to check. */
function parkMessage(\PDO $db, string $id, \Throwable $error): void
{
    $db->prepare('UPDATE outbox SET due_at = ? WHERE id = ?')->execute([PHP_INT_MAX, $id]);
    reportError("Outbox message $id is parked.", $error);
}
