<?php

require_once __DIR__ . '/../../code/includes/report_error.php';
require_once __DIR__ . '/../../code/includes/transaction.php';

// Must exceed a worker's maximum run time plus the provider's processing and search delay.
const SETTLE_SECONDS = 3600;
// if checkout
const LOOKUP_SECONDS = 172800; // The provider's lookup must find a request for much longer.
// else
const MAX_SENDS = 6; // The wait doubles after each, so they span 31 hours.
const RESEND_SECONDS = 172800; // The provider's lookup must find a request for much longer.
// endif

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
 * Returns 'done', 'rejected' or 'requeue'. Requeue after an exception too.
 *
// if checkout
 * $provider->send() returns 'done' or 'rejected', which are final, or 'pending'. It must not
 * retry. $provider->lookUp() returns the same, or 'missing' for a definite "not found". If the
 * lookup fails, it must throw, because 'missing' allows another charge.
 *
 * Schedule resumeRequests(). It never sends a charge, because the customer may have ordered
 * again. One that is still missing after SETTLE_SECONDS becomes 'rejected'.
 * Until the outcome is known, refuse the same customer's new checkout, or they can pay twice.
 * Nobody repeats an automatic payment, so have your billing job retry it after a rejection.
// else
 * $provider->send() returns 'done' or 'rejected', which are final, or 'pending'. It must not
 * retry. If the request has been cancelled, it must throw before sending. Never return
 * 'rejected' for that, because an earlier attempt may have gone through.
 * $provider->lookUp() returns the same, or 'missing' for a definite "not found". If the lookup
 * fails, it must throw, because 'missing' sends the request again.
 *
 * Schedule resumeRequests(). It can send the saved request days later, so until the outcome is
 * known, refuse edits and replacements, such as the same customer's new checkout.
// endif
 *
 * {{finished_later}}
 * So make your own writes in $onResult($outcome, $reference, $payload), which commits once with
 * the outcome, on the same connection.
// if mysql mariadb
// if companion
 * {{lock_parents}}
// else
 * {{lock_parents}}
// endif
// endif
 */
function sendOrReconcile(\PDO $db, string $reference, object $provider, callable $onResult): string
{
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $request = readRequest($db, $reference)
        ?? throw new \LogicException("Record request $reference before sending it.");
    if ($request->status !== 'pending') {
        return $request->status;
    }
    $settled = time() >= $request->retry_at; // Read the clock before the lookup.
    $outcome = $request->attempts > 0 ? $provider->lookUp($reference) : 'missing';
    // if checkout
    if (!$request->attempts) {
        $claimed = claimAttempt($db, $reference, 0);
        $outcome = $claimed ? $provider->send($reference, $request->payload) : 'pending';
    } elseif ($outcome === 'missing') {
        if (time() > $request->retry_at + LOOKUP_SECONDS) {
            throw new \RuntimeException("$reference is too old to look up. Ask the provider.");
        }
        $outcome = $settled ? 'rejected' : 'pending';
    }
    // else
    if ($outcome === 'missing') {
        $isLate = $request->attempts > 0 && time() > $request->retry_at + RESEND_SECONDS;
        if ($isLate || $request->attempts >= MAX_SENDS) {
            throw new \RuntimeException("$reference is not sent again. Ask the provider.");
        }
        if (!$settled || !claimAttempt($db, $reference, $request->attempts)) {
            return 'requeue'; // Another attempt may still arrive.
        }
        $outcome = $provider->send($reference, $request->payload);
    }
    // endif
    if ($outcome === 'pending') {
        return 'requeue';
    }
    if ($outcome !== 'done' && $outcome !== 'rejected') {
        throw new \RuntimeException("The outcome of $reference is unknown.");
    }
    transaction($db, function () use ($db, $reference, $request, $outcome, $onResult) {
        $update = $db->prepare(
            "UPDATE external_requests SET status = ? WHERE reference = ? AND status = 'pending'"
        );
        $update->execute([$outcome, $reference]);
        // Only one caller makes your database changes.
        if ($update->rowCount() && $onResult($outcome, $reference, $request->payload) === false) {
            throw new \RuntimeException('$onResult returned false.');
        }
    });
    return readRequest($db, $reference)->status; // Another worker may have stored its own first.
}

function claimAttempt(\PDO $db, string $reference, int $attempts): bool
{
    $claim = $db->prepare(
        "UPDATE external_requests SET attempts = attempts + 1, retry_at = ?
         WHERE reference = ? AND attempts = ? AND status = 'pending'"
    );
    $claim->execute([time() + SETTLE_SECONDS * 2 ** $attempts, $reference, $attempts]);
    return $claim->rowCount() === 1;
}

// supporting code

function readRequest(\PDO $db, string $reference): ?object
{
    $select = $db->prepare('SELECT * FROM external_requests WHERE reference = ?');
    $select->execute([$reference]);
    return $select->fetchAll(\PDO::FETCH_OBJ)[0] ?? null;
}

/** Returns the reference of the current attempt. Only a rejection starts a new one. */
function attemptReference(\PDO $db, string $name): string
{
    $attempt = 0;
    do {
        $reference = "$name-attempt-" . ++$attempt;
    } while (readRequest($db, $reference)?->status === 'rejected');
    return $reference;
}

/**
 * Run this every five minutes for each kind of reference, such as 'charge-'.
// if checkout
 * It returns all that stay pending. Alert a person to those that it keeps returning.
// else
 * It returns all that stay pending. Alert a person to those that it keeps returning, because
 * resending stops after MAX_SENDS attempts or a gap of two days. Never send one by hand.
// endif
 */
function resumeRequests(\PDO $db, string $prefix, object $provider, callable $onResult): array
{
    foreach (pendingRequests($db) as $reference) {
        try {
            // if checkout
            if (str_starts_with($reference, $prefix) && readRequest($db, $reference)->attempts) {
                sendOrReconcile($db, $reference, $provider, $onResult);
            }
            // else
            if (str_starts_with($reference, $prefix)) {
                sendOrReconcile($db, $reference, $provider, $onResult);
            }
            // endif
        } catch (\Throwable $error) {
            reportError("Request $reference stays pending.", $error);
        }
    }
    return pendingRequests($db);
}

function pendingRequests(\PDO $db): array
{
    return $db->query("SELECT reference FROM external_requests WHERE status = 'pending'")
        ->fetchAll(\PDO::FETCH_COLUMN);
}
