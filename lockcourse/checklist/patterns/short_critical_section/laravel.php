<?php

use App\Models\Cart;
use Illuminate\Support\Facades\DB;

const CALCULATION_ATTEMPTS = 5;

/** Usage: updateCart($id, fn ($contents) => yourSlowWork($contents)); */
function updateCart(int $cartId, callable $calculate): void
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    for ($attempt = 1; $attempt <= CALCULATION_ATTEMPTS; $attempt++) {
        $before = Cart::onWriteConnection()->findOrFail($cartId);
        $result = $calculate($before->contents); // The slow work holds no lock.
        throw_if($result === false, 'The calculation failed, so nothing was saved.');
        $saved = DB::transaction(function () use ($cartId, $before, $result) {
            // if sqlite
            Cart::whereKey($cartId)->toBase()->update(['id' => DB::raw('id')]); // Locks SQLite.
            $cart = Cart::findOrFail($cartId);
            // else
            $cart = Cart::lockForUpdate()->findOrFail($cartId);
            // endif
            if ($cart->getRawOriginal('contents') !== $before->getRawOriginal('contents')) {
                return false; // The input has changed, so calculate again.
            }
            $cart->result = $result;
            throw_unless($cart->save(), 'An observer cancelled the save.');
            // Make your other checks and writes here. Throw to undo them all.
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            // {{send_after_commit}}
            return true;
        });
        if ($saved) {
            return;
        }
    }
    throw new \RuntimeException("Cart $cartId keeps changing. Nothing was saved, so retry later.");
}
