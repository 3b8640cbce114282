<?php

use App\Models\Order;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Http;

function placeOrder(int $orderId, string $details): void
{
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    DB::transaction(function () use ($orderId, $details) {
        Order::forceCreate(['id' => $orderId, 'details' => $details]);
        // Make the order's other changes here.
    });
    // Other connections can see the order now, so call the provider or dispatch the job.
    // If that fails, the order is already saved, so retry only this line.
    Http::post(config('services.provider.url'), ['order_id' => $orderId])->throw();
}

/** Acknowledge the job or webhook unless this throws. $process returns false if it fails. */
function handleOrderMessage(int $orderId, callable $process): void
{
    $allowed = app()->runningUnitTests() ? 1 : 0;
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $order = Order::onWriteConnection()->find($orderId) // findOrFail() would answer 404, not 500.
        ?? throw new \RuntimeException("Order $orderId was not found. Retry later.");
    if ($process($orderId, $order->details) === false) {
        throw new \RuntimeException("Order $orderId was not processed. Retry later.");
    }
}
