<?php

use Illuminate\Support\Facades\DB;

// if retry
const SAVE_ATTEMPTS = 5;
// endif

/**
 * Returns false if the document has been changed or deleted since it was loaded.
 * The query builder neither sets updated_at nor fires model events.
 */
function saveDocument(int $id, string $body, int $loadedVersion): bool
{
    // begin excerpt
    // Outside a transaction, Laravel would repeat the UPDATE after a lost connection.
    $updated = DB::transaction(fn () => DB::table('documents')
        ->where('id', $id)
        ->where('version', $loadedVersion)
        ->increment('version', 1, ['body' => $body]));
    return $updated === 1; // False: another writer saved first.
    // end excerpt
}

// if retry
/** $change maps the old body to the new one, and may run several times. */
function changeDocument(int $id, callable $change): void
{
    $query = DB::table('documents')->where('id', $id)->useWritePdo();
    for ($attempt = 1; $attempt <= SAVE_ATTEMPTS; $attempt++) {
        $document = $query->first() ?? throw new \RuntimeException('No such document.');
        if (saveDocument($id, $change($document->body), $document->version)) {
            return;
        }
        // if mysql mariadb
        // Inside a transaction, a plain read would return the same snapshot again.
        $query->lockForUpdate();
        // endif
    }
    throw new \RuntimeException('The document keeps changing, so nothing was saved. Retry later.');
}
// endif
