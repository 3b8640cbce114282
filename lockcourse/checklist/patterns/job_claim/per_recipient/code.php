<?php

require_once __DIR__ . '/../../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../../code/includes/report_error.php';

const CLAIM_SECONDS = 600; // Much longer than the timeout of $send.
const MAX_ATTEMPTS = 7; // The last one comes after 26 hours.
const MAX_RETRY_SECONDS = 36000;

/**
 * $send($occasion, $recipientId) sends one message, and returns the mailer's result.
 * A retry can come a day later, so it must skip a deleted or cancelled message, and return
 * true.
 */
function sendToEach(\PDO $db, string $occasion, iterable $recipientIds, callable $send): void
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $recorded = [];
    foreach ($recipientIds as $recipientId) { // Record everyone first, for resumeMessages().
        recordMessage($db, $occasion, $recipientId);
        $recorded[] = $recipientId;
    }
    foreach ($recorded as $recipientId) {
        if (!claimRecorded($db, $occasion, $recipientId)) {
            continue; // It has been sent, or another run is sending it.
        }
        try {
            callOrThrow($send, $occasion, $recipientId);
        } catch (\Throwable $error) {
            markFailed($db, $occasion, $recipientId, $error); // Reports it, and delays the retry.
            continue;
        }
        markSent($db, $occasion, $recipientId); // Sets sent_at now, not at the end of the run.
    }
}

function claimRecorded(\PDO $db, string $occasion, int $recipientId): bool
{
    // The attempt counts as a failure until it succeeds, so that crashes count too.
    $claim = $db->prepare(
        'UPDATE mailings SET claimed_until = ?, failures = failures + 1
         WHERE occasion = ? AND recipient_id = ?
         AND sent_at IS NULL AND claimed_until <= ? AND failures < ?'
    );
    $claim->execute([time() + CLAIM_SECONDS, $occasion, $recipientId, time(), MAX_ATTEMPTS]);
    return $claim->rowCount() === 1;
}

// supporting code

function recordMessage(\PDO $db, string $occasion, int $recipientId): void
{
    $db->prepare(
        'INSERT INTO mailings (occasion, recipient_id) VALUES (?, ?)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE occasion = occasion'
        // else
        . ' ON CONFLICT DO NOTHING'
        // endif
    )->execute([$occasion, $recipientId]);
}

function markSent(\PDO $db, string $occasion, int $recipientId): void
{
    $db->prepare('UPDATE mailings SET sent_at = ? WHERE occasion = ? AND recipient_id = ?')
        ->execute([time(), $occasion, $recipientId]);
}

/** Triples the delay after each failure. Parks a message that may have been delivered. */
function markFailed(\PDO $db, string $occasion, int $recipientId, \Throwable $error): void
{
    $select = $db->prepare('SELECT failures FROM mailings WHERE occasion = ? AND recipient_id = ?');
    $select->execute([$occasion, $recipientId]);
    [$failures] = $select->fetchAll(\PDO::FETCH_COLUMN);
    $delay = min(CLAIM_SECONDS * 3 ** ($failures - 1), MAX_RETRY_SECONDS);
    [$until, $outcome] = $error instanceof UnclearResult
        ? [PHP_INT_MAX, 'is parked']
        : [time() + $delay, 'failed'];
    $db->prepare('UPDATE mailings SET claimed_until = ? WHERE occasion = ? AND recipient_id = ?')
        ->execute([$until, $occasion, $recipientId]);
    reportError("$occasion for $recipientId $outcome.", $error);
}

/**
 * Schedule this for each kind of occasion, such as 'reminder:', to retry unsent messages.
 * It gives up after a day, so alert on rows that stay unsent.
 */
function resumeMessages(\PDO $db, string $prefix, callable $send): void
{
    $unsent = $db->query('SELECT occasion, recipient_id FROM mailings WHERE sent_at IS NULL');
    foreach ($unsent->fetchAll(\PDO::FETCH_NUM) as [$occasion, $recipientId]) {
        if (str_starts_with($occasion, $prefix)) {
            sendToEach($db, $occasion, [$recipientId], $send);
        }
    }
}
