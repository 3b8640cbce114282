<?php

use Illuminate\Support\Facades\DB;

/** Adds $delta, which may be negative, and returns the new total. */
function increment(int $counterId, int $delta): int
{
    // The transaction keeps the row locked until the total has been read.
    return DB::transaction(function () use ($counterId, $delta) {
        // begin excerpt
        DB::table('counters')->upsert(
            ['id' => $counterId, 'total' => $delta],
            ['id'],
            ['total' => DB::raw(sprintf('counters.total + %d', $delta))],
        );
        // end excerpt
        $counter = DB::table('counters')->lockForUpdate()->find($counterId);
        return (int) $counter->total;
    });
}
