<?php
// MySQL's advisory lock, as the body of a Laravel method that has a $name and a
// callable $work.
//
// It acquires the lock inside the transaction, and still releases it after the commit.
// Outside a transaction, Laravel silently replaces a lost connection, and the new one
// would not hold the lock. Inside one, it throws an exception instead, so the work
// stops.
//
// All databases on a server share the lock names, so start $name with your
// application's name, and keep it within 64 characters.

use Illuminate\Support\Facades\DB;

if (DB::transactionLevel() > 0) {  // the release would come before the commit
    throw new \RuntimeException('Do not call this inside a transaction');
}
try {
    $result = DB::transaction(function () use ($name, $work) {
        if ((int) DB::scalar('SELECT GET_LOCK(?, 5)', [$name]) !== 1) {
            throw new \RuntimeException("Could not acquire $name");
        }
        return $work();
    });
} finally {
    DB::statement('DO RELEASE_LOCK(?)', [$name]);
}
