<?php

use App\Models\Coupon;
use Illuminate\Support\Facades\DB;

/** For example: redeemCoupon($coupon->id, $user->id, $order->id, fn () => $order->save()); */
function redeemCoupon(int $couponId, int $customerId, int $orderId, callable $save): string
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    // if mysql mariadb
    if (DB::transactionLevel() === 0 && DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
        // {{read_committed}}
        DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    }
    // endif
    return DB::transaction(function () use ($couponId, $customerId, $orderId, $save) {
        // if postgresql
        if (DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
            DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        }
        // endif
        // if sqlite
        Coupon::whereKey($couponId)->toBase()->increment('used', 0); // SQLite locks on a write.
        // endif
        $coupon = Coupon::lockForUpdate()->findOrFail($couponId); // Other orders wait here.
        $redemption = ['coupon_id' => $couponId, 'customer_id' => $customerId];
        $orders = DB::table('redemptions')->where($redemption)->pluck('order_id');
        if ($orders->contains($orderId)) {
            return 'already_redeemed'; // Show the stored order, and create no other.
        }
        if ($orders->count() >= $coupon->max_per_customer) {
            return 'customer_limit';
        }
        if ($coupon->max_uses !== null && $coupon->used >= $coupon->max_uses) {
            return 'used_up';
        }
        $coupon->used++;
        throw_unless($coupon->save(), 'An observer cancelled the save.');
        DB::table('redemptions')->insert($redemption + ['order_id' => $orderId]);
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        throw_if($save() === false, 'The order was not saved.'); // Stores the discounted order.
        return 'redeemed';
    });
}

// supporting code
/** Gives the use back if $cancel returns true, which means that it cancelled the order. */
function cancelRedemption(int $couponId, int $customerId, int $orderId, callable $cancel): void
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    DB::transaction(function () use ($couponId, $customerId, $orderId, $cancel) {
        // if sqlite
        Coupon::whereKey($couponId)->toBase()->increment('used', 0); // SQLite locks on a write.
        // endif
        // A deleted or expired coupon gets its use back too.
        $coupon = Coupon::withoutGlobalScopes()->lockForUpdate()->findOrFail($couponId);
        $deleted = DB::table('redemptions')
            ->where(['coupon_id' => $couponId, 'customer_id' => $customerId])
            ->where('order_id', $orderId)
            ->delete();
        if ($deleted === 0) {
            return; // This is a retry.
        }
        $coupon->used--;
        throw_unless($coupon->save(), 'An observer cancelled the save.');
        if ($cancel() !== true) {
            throw new \RuntimeException('The order was not cancelled, so it keeps the coupon.');
        }
    });
}
