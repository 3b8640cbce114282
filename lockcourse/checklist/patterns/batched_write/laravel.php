<?php

use App\Models\Draft;
use Illuminate\Support\Facades\DB;

const BATCH_SIZE = 500;

/** Returns the number of rows deleted by each batch. */
function purgeDrafts(\DateTimeInterface|int|string $cutoff): array
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $expired = fn () => Draft::where('expires_at', '<', $cutoff); // Put any orWhere() in a group.
    $deleted = [];
    $expired()->select('id')->chunkById(BATCH_SIZE, function ($drafts) use ($expired, &$deleted) {
        // Repeat the condition, because a row may have changed since it was read.
        $batch = $expired()->whereKey($drafts->modelKeys());
        $deleted[] = DB::transaction(fn () => $batch->delete(), attempts: 3);
        usleep(100_000); // The batch is committed, so other writers can proceed.
    });
    return $deleted;
}
