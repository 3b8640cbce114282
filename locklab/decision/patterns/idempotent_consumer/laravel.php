<?php

// if mysql mariadb
use Illuminate\Database\QueryException;
// endif
use Illuminate\Support\Facades\DB;

class OperationRejected extends RuntimeException
{
}

/** Returns false for a duplicate. Acknowledge the event unless this throws. */
function creditWallet(string $eventId, int $walletId, int $cents): bool
{
    // begin excerpt
    return DB::transaction(function () use ($eventId, $walletId, $cents) {
        // if mysql mariadb
        try { // event_id is the primary key.
            DB::table('processed_events')->insert(['event_id' => $eventId]);
        } catch (QueryException $error) {
            if ($error->errorInfo[1] === 1062) { // Duplicate key.
                return false; // Already processed: acknowledge it and change nothing.
            }
            throw $error;
        }
        // else
        // event_id is the primary key.
        if (DB::table('processed_events')->insertOrIgnore(['event_id' => $eventId]) === 0) {
            return false; // Already processed: acknowledge it and change nothing.
        }
        // endif
        $updated = DB::table('wallets')->where('id', $walletId)->increment('balance', $cents);
        if ($cents !== 0 && $updated === 0) {
            throw new RuntimeException('No such wallet.'); // Rolls back the event ID too.
        }
        return true;
    });
    // end excerpt
}

/**
 * The same for any change. $work makes the change, or returns false to reject it.
 *
 * If another function opens the transaction, call this inside that function's callback.
 * Catch exceptions outside the transaction, so that the ID is rolled back.
 */
function processOnce(string $eventId, callable $work): bool
{
    if (DB::transactionLevel() === 0) {
        return DB::transaction(fn () => processOnce($eventId, $work));
    }
    if (!insertEventId($eventId)) { // The ID is the primary key.
        return false; // Already processed: acknowledge it and change nothing.
    }
    if ($work() === false) { // Roll back the ID, or a retry would look like a success.
        throw new OperationRejected("Operation $eventId was rejected.");
    }
    return true;
}

/** Returns false if the event has already been processed. */
function insertEventId(string $eventId): bool
{
    if (DB::transactionLevel() === 0) {
        throw new LogicException('Insert the event ID in the same transaction as the change.');
    }
    // if mysql mariadb
    try {
        return DB::table('processed_events')->insert(['event_id' => $eventId]);
    } catch (QueryException $error) {
        if ($error->errorInfo[1] === 1062) { // ER_DUP_ENTRY
            return false;
        }
        throw $error;
    }
    // else
    return DB::table('processed_events')->insertOrIgnore(['event_id' => $eventId]) === 1;
    // endif
}
