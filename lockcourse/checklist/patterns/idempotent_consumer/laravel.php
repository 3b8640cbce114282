<?php

// if mysql mariadb
use Illuminate\Database\UniqueConstraintViolationException;
// endif
use Illuminate\Support\Facades\DB;

class OperationRejected extends \RuntimeException
{
}

/** Returns false for a duplicate. Acknowledge the event unless this throws. */
function creditWallet(string $eventId, int $walletId, int $cents): bool
{
    return processOnce($eventId, function () use ($walletId, $cents) {
        $updated = DB::table('wallets')->where('id', $walletId)->increment('balance', $cents);
        if ($cents !== 0 && $updated === 0) {
            throw new \RuntimeException('No such wallet.'); // Rolls back the event ID too.
        }
    });
}

/**
 * Returns false for a duplicate. $work makes the change, or returns false to reject it.
 *
 * If another function opens the transaction, call this inside that function's callback.
 * Catch exceptions outside the transaction, so that the ID is rolled back.
 */
function processOnce(string $eventId, callable $work): bool
{
    // begin excerpt
    if (DB::transactionLevel() === 0) { // The ID and the change must commit together.
        return DB::transaction(fn () => processOnce($eventId, $work));
    }
    // if mysql mariadb
    try { // event_id is the primary key.
        DB::table('processed_events')->insert(['event_id' => $eventId]);
    } catch (UniqueConstraintViolationException) {
        return false; // Already processed: acknowledge it and change nothing.
    }
    // else
    // event_id is the primary key.
    if (DB::table('processed_events')->insertOrIgnore(['event_id' => $eventId]) === 0) {
        return false; // Already processed: acknowledge it and change nothing.
    }
    // endif
    if ($work() === false) { // Roll back the ID, or a retry would look like a success.
        throw new OperationRejected("Operation $eventId was rejected.");
    }
    return true;
    // end excerpt
}
