<?php

use Illuminate\Support\Facades\DB;

// For example, $create = fn ($key) =>
//     $stripe->customers->create(['email' => $user->email], ['idempotency_key' => $key])->id;
function customerIdFor(int $userId, callable $create): string
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens a transaction.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $stored = storedCustomerId($userId);
    if ($stored !== null) {
        return $stored;
    }
    $created = $create("customer-for-user-$userId"); // Every request sends the same key.
    if (!is_string($created) || $created === '') {
        throw new \TypeError('$create must return the provider\'s ID as a string.');
    }
    // DB::table() skips updated_at, so set it in each write to this table, if it has one.
    DB::transaction(fn () => DB::table('users')
        ->where('id', $userId)
        ->whereNull('customer_id')
        ->update(['customer_id' => $created]));
    return storedCustomerId($userId); // The first ID that was stored wins.
}

function storedCustomerId(int $userId): ?string
{
    $user = DB::table('users')->useWritePdo()->find($userId)
        ?? throw new \RuntimeException('No such user.');
    return $user->customer_id;
}
