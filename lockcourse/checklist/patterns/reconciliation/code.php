<?php

// Must exceed a worker's maximum run time plus the provider's processing and search delay.
const SETTLE_SECONDS = 3600;

/** Call this in the same transaction as your change. A retry keeps the first payload. */
function recordRequest(\PDO $db, string $reference, string $payload): void
{
    $db->prepare(
        'INSERT INTO external_requests (reference, payload) VALUES (?, ?)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE reference = reference'
        // else
        . ' ON CONFLICT (reference) DO NOTHING'
        // endif
    )->execute([$reference, $payload]);
}

/**
 * Returns 'done' or 'requeue'. Requeue after an exception too.
 *
 * $provider->send() throws unless it succeeds, and must not retry by itself.
 * $provider->exists() returns false only for a definite "not found", and throws on errors.
 */
function sendOrReconcile(\PDO $db, string $reference, object $provider): string
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $select = $db->prepare('SELECT * FROM external_requests WHERE reference = ?');
    $select->execute([$reference]);
    $request = $select->fetchAll(\PDO::FETCH_OBJ)[0]
        ?? throw new \LogicException("Record request $reference before sending it.");
    if ($request->status === 'done') {
        return 'done';
    }
    // begin excerpt
    $settled = time() >= $request->retry_at; // Read the clock before the lookup.
    if ((int) $request->attempts === 0 || !$provider->exists($reference)) {
        if (!$settled) {
            return 'requeue'; // The previous attempt may still arrive.
        }
        $claim = $db->prepare(
            "UPDATE external_requests SET attempts = attempts + 1, retry_at = ?
             WHERE reference = ? AND attempts = ? AND status = 'pending'"
        );
        $claim->execute([time() + SETTLE_SECONDS, $reference, $request->attempts]);
        if ($claim->rowCount() === 0) {
            return 'requeue'; // Another worker claimed this attempt.
        }
        $provider->send($reference, $request->payload);
    }
    // end excerpt
    $db->prepare("UPDATE external_requests SET status = 'done' WHERE reference = ?")
        ->execute([$reference]);
    return 'done';
}

/** Returns the references for a scheduled job to pass to sendOrReconcile(). */
function pendingRequests(\PDO $db): array
{
    return $db->query("SELECT reference FROM external_requests WHERE status = 'pending'")
        ->fetchAll(\PDO::FETCH_COLUMN);
}
