<?php

use Illuminate\Support\Facades\DB;

/** Returns true if this call finished the batch. */
function finishItem(int $batchId, int $itemId, callable $finalStep): bool
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    return DB::transaction(function () use ($batchId, $itemId, $finalStep) {
        $item = DB::table('batch_items')->where(['batch_id' => $batchId, 'item_id' => $itemId]);
        $marked = $item->clone()->where('done', 0)->update(['done' => 1]);
        if ($marked === 0) {
            throw_unless($item->value('done'), "Batch $batchId has no item $itemId.");
            return false; // A retried job must not count twice.
        }
        // The batch stays locked until the commit, so exactly one job reads 0.
        DB::table('batches')->where('id', $batchId)->decrement('remaining');
        $isLast = (int) DB::table('batches')->where('id', $batchId)->value('remaining') === 0;
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($isLast && $finalStep() === false) { // Your last step. It commits with the count.
            throw new \RuntimeException('The final step failed, so finish this item again.');
        }
        return $isLast;
    });
}

/** Call this before you dispatch the first job. */
function createBatch(int $batchId, array $itemIds): void
{
    if (!$itemIds) {
        throw new \InvalidArgumentException('The batch is empty, so run the final step directly.');
    }
    // A job could start before its item is committed.
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    DB::transaction(function () use ($batchId, $itemIds) {
        DB::table('batches')->insert(['id' => $batchId, 'remaining' => count($itemIds)]);
        foreach (array_chunk($itemIds, 400) as $chunk) {
            $rows = array_map(fn ($id) => ['batch_id' => $batchId, 'item_id' => $id], $chunk);
            DB::table('batch_items')->insert($rows);
        }
    });
}
