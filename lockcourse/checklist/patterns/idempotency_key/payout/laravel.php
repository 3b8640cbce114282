<?php

use Illuminate\Support\Facades\DB;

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
    string $payoutId,
    int $walletId,
    int $cents,
    callable $send,
    ?int $seenBalance = null,
): string {
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens a transaction.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    if ($cents <= 0) {
        throw new \InvalidArgumentException('The amount must be positive.');
    }
    DB::transaction(function () use ($payoutId, $walletId, $cents, $seenBalance) {
        recordPayout($payoutId, $walletId, $cents); // Inserts it as 'new', once per ID.
        if (changeStatus($payoutId, 'new', 'pending')) { // False for a repeated ID.
            // DB::table() skips updated_at, so set it in each write to this table, if it has one.
            $debited = DB::table('wallets')->where('id', $walletId)
                ->where('balance', '>=', $cents)
                ->when($seenBalance !== null, fn ($q) => $q->where('balance', $seenBalance))
                ->decrement('balance', $cents);
            if ($debited === 0) { // Too little is left, or the form is outdated.
                changeStatus($payoutId, 'pending', 'refused');
            }
        }
    });
    $status = payoutStatus($payoutId, $walletId, $cents); // Throws if expired or changed.
    if ($status === 'pending') { // The debit is committed. Every retry sends the same key.
        // $send puts it in the Idempotency-Key header (PayPal-Request-Id for PayPal).
        $status = settlePayout($payoutId, $send($payoutId, $walletId, $cents));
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

function recordPayout(string $payoutId, int $walletId, int $cents): void
{
    DB::table('payouts')->upsert(
        ['id' => $payoutId, 'wallet_id' => $walletId, 'cents' => $cents, 'created_at' => time()],
        'id',
        ['id'], // Leaves an existing row unchanged.
    );
}

function changeStatus(string $payoutId, string $old, string $new): bool
{
    return DB::table('payouts')
        ->where('id', $payoutId)
        ->where('status', $old)
        ->update(['status' => $new]) === 1;
}

/** Throws if it would be unsafe to send this payout. */
function payoutStatus(string $payoutId, int $walletId, int $cents): string
{
    $payout = readPayout($payoutId);
    if ((int) $payout->wallet_id !== $walletId || (int) $payout->cents !== $cents) {
        throw new \DomainException("The ID $payoutId was used for a different payout.");
    }
    if ($payout->status === 'pending' && time() - $payout->created_at > RETRY_WINDOW_SECONDS) {
        throw new \RuntimeException("The key $payoutId may have expired. Check with the provider.");
    }
    return $payout->status;
}

/** Call this from the provider's webhook too. It credits a rejection back once. */
function settlePayout(string $payoutId, mixed $outcome): string
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens a transaction.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    if (!is_string($outcome) || !isset(REPLACES[$outcome])) {
        throw new \DomainException("The outcome must be 'submitted', 'paid' or 'rejected'.");
    }
    $payout = readPayout($payoutId);
    DB::transaction(function () use ($payout, $outcome) {
        foreach (REPLACES[$outcome] as $old) {
            if (!changeStatus($payout->id, $old, $outcome)) {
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
                DB::table('wallets')->where('id', $payout->wallet_id)
                    ->increment('balance', $payout->cents);
                // Once: record the rejection, and undo your changes for the status in $old.
            }
        }
    });
    return readPayout($payoutId)->status;
}

function readPayout(string $payoutId): object
{
    return DB::table('payouts')->useWritePdo()->find($payoutId)
        ?? throw new \DomainException("There is no payout $payoutId.");
}

/**
 * Run this every five minutes, and alert a person to the IDs that it returns.
 * If one is still 'pending' after 2 hours, they ask the provider and call settlePayout().
 */
function resumePayouts(callable $send): array
{
    $unresolved = [];
    foreach (DB::table('payouts')->where('status', 'pending')->get() as $payout) {
        try {
            if (isDue($payout->created_at)) {
                payOut($payout->id, $payout->wallet_id, $payout->cents, $send);
            }
        } catch (\Throwable $error) {
            report(new \RuntimeException("Payout {$payout->id} stays pending.", previous: $error));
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
