<?php

require_once __DIR__ . '/../../../code/includes/report_error.php';
require_once __DIR__ . '/../../../code/includes/transaction.php';

const RETRY_WINDOW_SECONDS = 7200; // 2 hours. The provider must remember keys for longer.

/**
 * Returns 'submitted', 'paid', 'rejected' (by the provider) or 'refused' (not debited).
 *
 * $send($key, $walletId, $cents) returns one of the first three, and throws if it does not
 * know, as after a timeout. wallets.balance is in cents. $seenBalance is its value when the
 * form was opened.
 *
 * Schedule resumePayouts(). It resends a 'pending' request even if you cancel your own record,
 * so until the outcome is known, never cancel one or repeat it under a new ID.
 *
 * {{finished_later}}
 * So make your own writes in settlePayout(), which has a comment for each outcome.
 */
function payOut(
    \PDO $db,
    string $payoutId,
    int $walletId,
    int $cents,
    callable $send,
    ?int $seenBalance = null,
): string {
    if ($cents <= 0) {
        throw new \InvalidArgumentException('The amount must be positive.');
    }
    transaction($db, function () use ($db, $payoutId, $walletId, $cents, $seenBalance) {
        recordPayout($db, $payoutId, $walletId, $cents); // Inserts it as 'new', once per ID.
        if (changeStatus($db, $payoutId, 'new', 'pending')) { // False for a repeated ID.
            $debit = $db->prepare(
                'UPDATE wallets SET balance = balance - ?
                 WHERE id = ? AND balance >= ? AND balance = COALESCE(?, balance)'
            );
            $debit->execute([$cents, $walletId, $cents, $seenBalance]);
            if ($debit->rowCount() === 0) {
                changeStatus($db, $payoutId, 'pending', 'refused');
            }
        }
    });
    $status = payoutStatus($db, $payoutId, $walletId, $cents); // Throws if expired or changed.
    if ($status === 'pending') { // The debit is committed. Every retry sends the same key.
        // $send puts it in the Idempotency-Key header (PayPal-Request-Id for PayPal).
        $status = settlePayout($db, $payoutId, $send($payoutId, $walletId, $cents));
    }
    return $status;
}

// supporting code

// The statuses that each outcome may replace. A payout can still fail after it was paid.
const REPLACES = [
    'submitted' => ['pending'],
    'paid' => ['pending', 'submitted'],
    'rejected' => ['pending', 'submitted', 'paid'],
];

function recordPayout(\PDO $db, string $payoutId, int $walletId, int $cents): void
{
    $db->prepare(
        'INSERT INTO payouts (id, wallet_id, cents, created_at) VALUES (?, ?, ?, ?)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE id = id'
        // else
        . ' ON CONFLICT (id) DO NOTHING'
        // endif
    )->execute([$payoutId, $walletId, $cents, time()]);
}

function changeStatus(\PDO $db, string $payoutId, string $old, string $new): bool
{
    $update = $db->prepare('UPDATE payouts SET status = ? WHERE id = ? AND status = ?');
    $update->execute([$new, $payoutId, $old]);
    return $update->rowCount() === 1;
}

/** Throws if it would be unsafe to send this payout. */
function payoutStatus(\PDO $db, string $payoutId, int $walletId, int $cents): string
{
    $payout = readPayout($db, $payoutId);
    if ((int) $payout->wallet_id !== $walletId || (int) $payout->cents !== $cents) {
        throw new \DomainException("The ID $payoutId was used for a different payout.");
    }
    if ($payout->status === 'pending' && time() - $payout->created_at > RETRY_WINDOW_SECONDS) {
        throw new \RuntimeException("The key $payoutId may have expired. Check with the provider.");
    }
    return $payout->status;
}

/** Call this from the provider's webhook too. It credits a rejection back once. */
function settlePayout(\PDO $db, string $payoutId, mixed $outcome): string
{
    if (!is_string($outcome) || !isset(REPLACES[$outcome])) {
        throw new \DomainException("The outcome must be 'submitted', 'paid' or 'rejected'.");
    }
    $payout = readPayout($db, $payoutId);
    transaction($db, function () use ($db, $payout, $outcome) {
        foreach (REPLACES[$outcome] as $old) {
            if (!changeStatus($db, $payout->id, $old, $outcome)) {
                continue;
            }
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            if ($outcome === 'submitted') {
                // Once, if the provider reports this stage: record that it is under way.
            } elseif ($outcome === 'paid') {
                // Once: record that it was paid, and make your other database changes here.
            } else {
                $db->prepare('UPDATE wallets SET balance = balance + ? WHERE id = ?')
                    ->execute([$payout->cents, $payout->wallet_id]);
                // Once: record the rejection, and undo your changes for the status in $old.
            }
        }
    });
    return readPayout($db, $payoutId)->status;
}

function readPayout(\PDO $db, string $payoutId): object
{
    $select = $db->prepare('SELECT * FROM payouts WHERE id = ?');
    $select->execute([$payoutId]);
    return $select->fetchObject() ?: throw new \DomainException("There is no payout $payoutId.");
}

/**
 * Run this every five minutes, and alert a person to the IDs that it returns.
 * If one is still 'pending' after 2 hours, they ask the provider and call settlePayout().
 */
function resumePayouts(\PDO $db, callable $send): array
{
    $unresolved = [];
    $pending = $db->query("SELECT * FROM payouts WHERE status = 'pending'");
    foreach ($pending->fetchAll(\PDO::FETCH_OBJ) as $payout) {
        try {
            if (isDue($payout->created_at)) {
                payOut($db, $payout->id, $payout->wallet_id, $payout->cents, $send);
            }
        } catch (\Throwable $error) {
            reportError("Payout {$payout->id} stays pending.", $error);
            $unresolved[] = $payout->id;
        }
    }
    return $unresolved;
}

/** Backs off: a run every five minutes resends four times. An expired key is logged, not sent. */
function isDue(int $createdAt): bool
{
    $minutes = intdiv(time() - $createdAt, 300) * 5;
    return in_array($minutes, [5, 15, 40, 110]) || time() - $createdAt > RETRY_WINDOW_SECONDS;
}
