<?php
// The stories of test_ordering_again.py, for the pull request charged-twice.

use App\Models\Order;
use App\Models\Payment;
use App\Services\PaymentService;
use Illuminate\Http\Client\ConnectionException;
use Illuminate\Support\Carbon;

Carbon::setTestNow('2030-01-01 01:00:00');
config(['services.payments.url' => 'http://provider.test', 'cache.default' => 'array']);
config(['cache.stores.array' => ['driver' => 'array']]);
require_once 'GuzzleHttp/autoload.php'; // Debian's Laravel 10 does not load it.
Http::fake(function ($request) {
    $fault = array_shift($GLOBALS['faults']);
    if ($fault === 'decline') {
        return Http::response('', 402);
    }
    if ($fault === '3-D Secure') {
        return Http::response(['id' => 'ch_1', 'status' => 'requires_action']);
    }
    if ($fault !== 'lost request') {
        $GLOBALS['charges'][$request->header('Idempotency-Key')[0]] = true;
    }
    throw_if($fault, new ConnectionException('Timed out.'));

    return Http::response(['id' => 'ch_1', 'status' => 'succeeded']);
});
$service = new PaymentService;

function story(string ...$faults): void
{
    Payment::query()->delete();
    [$GLOBALS['faults'], $GLOBALS['charges']] = [$faults, []];
}

function order(?string $customer = 'ana', string $total = '19.99'): Order
{
    return Order::create(['product_id' => 1, 'customer' => $customer, 'total' => $total]);
}

/** Returns 'paid', or the message that the customer sees. */
function pay(Order $order): string
{
    $response = send('POST', "/api/orders/$order->id/pay", ['card_token' => 'tok_1']);

    return $response->isSuccessful() ? 'paid' : $response->exception->getMessage();
}

function expectRefusal(Order $order, Order $first): void
{
    same("You have already placed order $first->id. Please check it first.", pay($order));
}

function wait(int $minutes): void
{
    Carbon::setTestNow(now()->addMinutes($minutes));
    same(0, Artisan::call('schedule:run'));
}

if (defined('CANCELS')) {
    // The customer is refused, looks at the first order, and goes back to the second.
    story('lost reply');
    pay($first = order());
    wait(5);
    expectRefusal($second = order(), $first);
    $service->markSeen($first);
    same(404, status('POST', "/api/orders/$second->id/pay", ['card_token' => 'tok_1']));
    same(['paid', 2], [pay(order()), count($charges)]);

    // An order whose own payment may still succeed is not cancelled.
    story('3-D Secure', 'lost reply');
    pay($first = order());
    wait(65);
    pay(order());
    same('We are confirming your payment.', pay($first));

    return;
}

// The customer retries, and orders again at once.
story('lost request');
pay($first = order());
same('We are confirming your payment.', pay($first));
expectRefusal(order(), $first);
wait(5);
same(1, count($charges));

// The first payment is in review, until a person finds that it failed.
story('lost request');
pay($first = order());
wait(65);
same('review', Payment::sole()->status);
expectRefusal($second = order(), $first);
$service->settle(Payment::sole(), succeeded: false);
same(['paid', 1], [pay($second), count($charges)]);

// The customer abandons the 3-D Secure page, and tries another card later.
story('3-D Secure');
pay($first = order());
expectRefusal($second = order(), $first);
wait(65);
same(['paid', 1], [pay($second), count($charges)]);

// The scheduler has charged the first order. The customer clicks twice, and orders a third time.
story('lost request');
pay($first = order());
$service->markSeen($first); // The order's page does not show it as paid yet.
wait(5);
wait(5);
expectRefusal($second = order(), $first);
expectRefusal($second, $first);
expectRefusal(order(), $first);
same(1, count($charges));
same(['paid', 'paid', 2], [pay($first), pay(order()), count($charges)]);

// The first request reaches the provider only after the scheduler's first run.
story('lost request', 'lost request');
pay($first = order());
wait(5);
expectRefusal(order(), $first);
$charges[Payment::sole()->idempotency_key] = true;
wait(10);
expectRefusal(order(), $first);
same(['paid', 1], [Payment::sole()->status, count($charges)]);

// An order after a decline, or after a success that the customer saw, is another purchase.
story('decline');
same(['The payment failed.', 'paid', 'paid'], [pay(order()), pay(order()), pay(order())]);

// So is another total, customer or guest, and an automatic payment.
story('lost request', 'lost request');
pay(order());
pay(order(null));
same(['paid', 'paid', 'paid'], [pay(order(total: '5.00')), pay(order('ben')), pay(order(null))]);
same('paid', $service->pay(order(), 'tok_1', null)->status);

// An automatic payment that finds the order paid has told the customer nothing.
story('lost request');
pay($first = order());
wait(5);
$service->pay($first, 'tok_1', null);
expectRefusal(order(), $first);

// The shop cancels an order that the customer never saw paid.
story('lost reply');
pay($first = order());
wait(5);
$service->markSeen($first);
same('paid', pay(order()));

// The refusals end after three days, even if nobody checks the first payment.
story('lost request');
pay($first = order());
wait(3 * 24 * 60 - 5);
expectRefusal(order(), $first);
wait(10);
same('paid', pay(order()));
