<?php

use App\Models\Address;
use App\Models\User;
use Illuminate\Database\Eloquent\SoftDeletingScope;
use Illuminate\Support\Facades\DB;

/** Returns false if the user has no such address. */
function makeDefault(int $userId, int $addressId): bool
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    // if mysql mariadb
    if (DB::transactionLevel() === 0 && DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
        // {{read_committed}}
        DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    }
    // endif
    return DB::transaction(function () use ($userId, $addressId) {
        // if postgresql
        if (DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
            DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        }
        // endif
        // if sqlite
        User::whereKey($userId)->toBase()->update(['id' => $userId]); // Locks SQLite.
        // endif
        User::lockForUpdate()->findOrFail($userId); // Other requests wait here.
        if (!Address::where('user_id', $userId)->find($addressId)) {
            return false; // Keep the old default.
        }
        // This includes soft-deleted rows, which could be restored.
        Address::withoutGlobalScope(SoftDeletingScope::class)
            ->where(['user_id' => $userId, 'is_default' => true])
            ->update(['is_default' => false]);
        Address::whereKey($addressId)->update(['is_default' => true]);
        return true;
    });
}
