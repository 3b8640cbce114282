<?php

use App\Models\Contact;
use App\Models\Conversation;
use Illuminate\Support\Facades\DB;

/** Returns the ID of the contact's newest open conversation. */
function findOrCreateConversation(int $contactId): int
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    // if mysql mariadb
    if (DB::transactionLevel() === 0 && DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
        // {{read_committed}}
        DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    }
    // endif
    return DB::transaction(function () use ($contactId) {
        // if postgresql
        if (DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
            DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        }
        // endif
        // if sqlite
        Contact::whereKey($contactId)->toBase()->update(['id' => $contactId]); // Locks SQLite.
        // endif
        Contact::lockForUpdate()->findOrFail($contactId); // Other requests wait here.
        $open = ['contact_id' => $contactId, 'status' => 'open'];
        $conversation = Conversation::where($open)->latest('id')->first();
        if (!$conversation) {
            $conversation = Conversation::forceCreate($open);
            // Only one request gets here. Send any email through DB::afterCommit().
            // if mysql mariadb
            // {{lock_parents}}
            // endif
        }
        return $conversation->id;
    });
}
