<?php

use Illuminate\Support\Facades\DB;

/** Returns whether this call made the transition, and the current status. */
function confirmDeposit(int $depositId): array
{
    if (DB::transactionLevel() > 0) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    return DB::transaction(function () use ($depositId) {
        // begin excerpt
        $changed = DB::table('deposits')
            ->where('id', $depositId)
            ->where('status', 'pending')
            ->update(['status' => 'paid']) === 1;
        // end excerpt
        $deposit = DB::table('deposits')->find($depositId);
        // A row that is still pending was inserted after the UPDATE ran.
        if (!$deposit || $deposit->status === 'pending') {
            throw new \RuntimeException('The deposit was not found. Retry later.');
        }
        // begin excerpt
        if ($changed) { // Only the winner does this, in the same transaction.
            $account = DB::table('accounts')->where('id', $deposit->account_id);
            if ($account->increment('balance', $deposit->cents) === 0) {
                throw new \RuntimeException('No such account.');
            }
        }
        return ['changed' => $changed, 'status' => $deposit->status];
        // end excerpt
    });
}
