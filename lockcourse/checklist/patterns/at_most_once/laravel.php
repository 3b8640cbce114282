<?php

// if direct
use Illuminate\Database\UniqueConstraintViolationException;
// endif
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Http;

// if direct
// elif mariadb
require_once __DIR__ . '/../../code/includes/mariadb_transaction.php';
// endif

// if direct
function claimAndSend(string $id, string $payload): string
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // A rollback would undo the claim, not the call.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $row = DB::table('deliveries')->useWritePdo()->where('id', $id);
    try {
        DB::transaction(fn () => DB::table('deliveries')->insert(
            ['id' => $id, 'payload' => $payload, 'status' => 'sending', 'changed_at' => time()],
        ));
    } catch (UniqueConstraintViolationException) { // Laravel 10.20 or later.
        return $row->value('status') === 'sent' ? 'sent' : 'unconfirmed';
    }
    // Only one worker ever gets here. A crash or exception leaves 'sending' for a person to check.
    // Your call, or Mail::to(...)->send(...). It must throw if it fails.
    // Send directly, with your client's retries turned off, because a retry or a queued send
    // bypasses the claim.
    Http::withBody($payload, 'application/json')->post(config('services.provider.url'))->throw();
    // Save the reply and make your other database changes here, where no repeat runs them.
    // if mysql mariadb
    // Make those changes in one transaction.
    // if companion
    // {{lock_parents}}
    // else
    // {{lock_parents}}
    // endif
    // endif
    DB::transaction(fn () => $row->update(['status' => 'sent']));
    return 'sent';
}
// else
/** Call this first, in your change's transaction if there is one. A known ID changes nothing. */
function recordDelivery(string $id, string $payload): void
{
    $row = ['id' => $id, 'payload' => $payload, 'changed_at' => time()];
    DB::transaction(fn () => DB::table('deliveries')->upsert($row, 'id', ['id']));
}

/**
 * Call this after the commit.
 *
 * The scheduler sends a 'pending' row even if you cancel your own record. So before you cancel
 * or replace an unfinished call, as with a new checkout, set its status to 'cancelled' where it
 * is still 'pending'. If that changes no row, refuse, because the call may have been made.
 *
 * {{finished_later}}
 * So make your own writes at the end of send().
 */
function sendAtMostOnce(string $id): string
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // A rollback would undo the claim, not the call.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $row = DB::table('deliveries')->useWritePdo()->where('id', $id);
    $delivery = $row->clone()->sole();
    $claimed = DB::transaction(fn () => $row->clone()->where('status', 'pending')
        ->update(['status' => 'sending', 'changed_at' => time()]));
    if (!$claimed) {
        return $delivery->status === 'sent' ? 'sent' : 'unconfirmed';
    }
    // Only one worker ever gets here. A crash or exception leaves 'sending' for a person to check.
    send($id, $delivery->payload);
    DB::transaction(fn () => $row->update(['status' => 'sent']));
    return 'sent';
}

/**
 * Your call, which must throw if it fails. If you have several kinds, choose by the ID.
 * Send directly, with your client's retries turned off, because a retry or a queued send
 * bypasses the claim.
 */
function send(string $id, string $payload): void
{
    Http::withBody($payload, 'application/json')->post(config('services.provider.url'))->throw();
    // Save the reply and make your other database changes here, where no repeat runs them.
    // if mysql mariadb
    // Make those changes in one transaction.
    // if companion
    // {{lock_parents}}
    // else
    // {{lock_parents}}
    // endif
    // endif
}
// endif

// supporting code

const STALLED_AFTER_SECONDS = 600;

// if direct
// else
/**
 * Schedule this, unless a late call would do harm. It sends the rows left 'pending'.
 * Alert a person to the IDs that it returns, which are stuck in 'sending'. Never reset them
 * automatically, because some went through.
 */
function resumeDeliveries(): array
{
    foreach (stalledDeliveries() as [$id]) {
        try {
            sendAtMostOnce($id);
        } catch (\Throwable $error) {
            report(new \RuntimeException("Delivery $id failed.", previous: $error));
            break; // In an outage, every further row would get stuck in 'sending' too.
        }
    }
    return array_column(array_filter(stalledDeliveries(), fn ($row) => $row[1] === 'sending'), 0);
}
// endif

/** Alert on these [ID, status] pairs. 'pending' was never sent, and 'sending' needs a person. */
function stalledDeliveries(): array
{
    return DB::table('deliveries')
        ->useWritePdo()
        ->whereIn('status', ['pending', 'sending'])
        ->where('changed_at', '<=', time() - STALLED_AFTER_SECONDS)
        ->get(['id', 'status'])
        ->map(fn ($delivery) => [$delivery->id, $delivery->status])
        ->all();
}
