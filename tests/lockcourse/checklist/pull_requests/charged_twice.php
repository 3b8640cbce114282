<?php
// Pays orders at a fake provider that replays responses and forgets keys after three hours.

use App\Jobs\SendReceipt;
use App\Models\Order;
use App\Models\Payment;
use App\Models\Shipment;
use App\Services\PaymentService;
use Brick\Math\Exception\RoundingNecessaryException;
use Illuminate\Http\Client\ConnectionException;
use Illuminate\Http\Client\Request;
use Illuminate\Support\Carbon;

class Provider
{
    /** The status of each charge, by its ID. */
    public array $charges = [];

    public int $posts = 0;

    /** What the next POSTs get: a charge's status, an HTTP error, a fault, or a closure. */
    public array $script = [];

    private array $saved = [];

    public function answer(Request $request)
    {
        if ($request->method() === 'GET') {
            $id = basename($request->url());

            return Http::response(['id' => $id, 'status' => $this->charges[$id]]);
        }
        $this->posts++;
        $next = value(array_shift($this->script) ?? 'succeeded');
        if (is_int($next)) {
            return Http::response(['error' => 'refused'], $next);
        }
        if ($next === 'lost request') {
            throw new ConnectionException('Timed out.');
        }
        $key = $request->header('Idempotency-Key')[0] ?? Str::random();
        if (! isset($this->saved[$key]) || $this->saved[$key]['until']->isPast()) {
            $id = 'ch_'.(count($this->charges) + 1);
            $status = in_array($next, ['lost reply', 'saved 500', 'html']) ? 'succeeded' : $next;
            $this->charges[$id] = $status;
            $reply = $next === 'saved 500' ? ['', 500] : [['id' => $id, 'status' => $status]];
            $until = now()->addHours(3);
            $this->saved[$key] = ['body' => $request->body(), 'reply' => $reply, 'until' => $until];
        }

        return match (true) {
            $this->saved[$key]['body'] !== $request->body() => Http::response('', 400),
            $next === 'lost reply' => throw new ConnectionException('Timed out.'),
            $next === 'html' => Http::response('<p>OK</p>'),
            default => Http::response(...$this->saved[$key]['reply']),
        };
    }
}

function newOrder(mixed ...$script): void
{
    global $order, $provider, $alerts;
    Payment::query()->delete();
    DB::table('jobs')->delete();
    $order = Order::create(['product_id' => 1, 'total' => '19.99']);
    $provider = new Provider;
    $provider->script = $script;
    $alerts = [];
}

function pay(string $card = 'tok_1'): int
{
    return status('POST', "/api/orders/{$GLOBALS['order']->id}/pay", ['card_token' => $card]);
}

function runSchedulerAfter(int $minutes): void
{
    Carbon::setTestNow(now()->addMinutes($minutes));
    same(0, Artisan::call('schedule:run'));
}

function expect(array $statuses, int $charges, bool $paid, int $alerts = 0): void
{
    same($statuses, Payment::orderBy('attempt')->pluck('status')->all());
    same($charges, count(array_keys($GLOBALS['provider']->charges, 'succeeded')), 'Charges');
    same($paid, $GLOBALS['order']->fresh()->paid_at !== null, 'Whether the order is paid');
    $shipments = (int) in_array('paid', $statuses);
    same($shipments, $GLOBALS['order']->shipments()->count(), 'Shipments');
    same($shipments, DB::table('jobs')->count(), 'Jobs');
    same($alerts, count($GLOBALS['alerts']), 'Alerts');
}

Carbon::setTestNow('2030-01-01 01:00:00');
config(['services.payments.url' => 'http://provider.test', 'cache.default' => 'array']);
config(['cache.stores.array' => ['driver' => 'array']]);
Http::preventStrayRequests();
Http::fake(fn (Request $request) => $GLOBALS['provider']->answer($request));
Log::listen(function ($entry) {
    if (str_starts_with($entry->message, 'Payment ')) {
        $GLOBALS['alerts'][] = $entry->message;
    }
});
$service = new PaymentService;

// Follows the note on dispatching a job next to the shipment.
config(['queue.connections.database.after_commit' => true]);
Shipment::created(function () {
    SendReceipt::dispatch($GLOBALS['order'])->onConnection('database')->beforeCommit();
});

// A paid order is not charged again, and an invalid request stores nothing.
newOrder();
disconnectWhileIdle();
same([422, 204, 204], [pay(''), pay(), pay()]);
runSchedulerAfter(5);
expect(['paid'], charges: 1, paid: true);
same([1, 'ch_1'], [$provider->posts, Payment::sole()->charge_id]);

// The provider gets exact cents. As floats, 19.99 * 100 and 0.29 * 100 fall just short of them.
foreach (['19.99' => 1999, '0.29' => 29, '20.00' => 2000, '99999999.99' => 9999999999] as $total => $cents) {
    newOrder();
    $order->update(['total' => $total]);
    same([204, $cents], [pay(), Http::recorded()->last()[0]['amount']]);
}

// A fraction of a cent is not rounded, and a total in cents is not charged a hundredfold.
foreach (['19.995' => RoundingNecessaryException::class, 1999 => RuntimeException::class] as $total => $error) {
    newOrder();
    $order->total = $total;
    same($error, get_debug_type(thrown(fn () => $service->pay($order, 'tok_1', null))));
    expect([], charges: 0, paid: false);
}

// A definite failure is not resent, and allows another card.
foreach ([402, 400, 'failed'] as $failure) {
    newOrder($failure);
    same(402, pay());
    runSchedulerAfter(5);
    expect(['failed'], charges: 0, paid: false);
    same(204, pay('tok_2'));
    expect(['failed', 'paid'], charges: 1, paid: true);
}

// An unknown outcome blocks other cards until the scheduler finds it.
foreach (['lost request', 'lost reply', 'html', 401, 409, 429, 500] as $fault) {
    newOrder($fault);
    same([409, 409], [pay(), pay('tok_2')]);
    runSchedulerAfter(0);
    same(1, $provider->posts, 'The first try could still be running.');
    runSchedulerAfter(5);
    expect(['paid'], charges: 1, paid: true);
    same('tok_1', Payment::sole()->card_token);
}

// An error for a retry says nothing about the first try.
newOrder('lost reply', 400, 409);
pay();
foreach ([5, 10] as $minutes) {
    runSchedulerAfter($minutes);
    same(409, pay('tok_2'));
    expect(['pending'], charges: 1, paid: false);
}
runSchedulerAfter(15);
expect(['paid'], charges: 1, paid: true);

// The resends back off and stop. After that, neither a click nor a later run sends anything.
newOrder('saved 500');
pay();
$sentAt = [];
foreach (range(5, 70, 5) as $minute) {
    $posts = $provider->posts;
    runSchedulerAfter(5);
    same(409, pay('tok_2'));
    $sentAt = $provider->posts > $posts ? [...$sentAt, $minute] : $sentAt;
}
runSchedulerAfter(25 * 60);
same([409, [5, 15, 30, 50], 5], [pay(), $sentAt, $provider->posts]);
expect(['review'], charges: 1, paid: false, alerts: 1);

// A charge that is not final is fetched until it is.
foreach (['processing', 'requires_action'] as $status) {
    foreach (['succeeded' => 'paid', 'failed' => 'failed', 'canceled' => 'failed'] as $end => $to) {
        newOrder($status);
        same(409, pay());
        runSchedulerAfter(5);
        expect(['pending'], charges: 0, paid: false);
        $provider->charges['ch_1'] = $end;
        runSchedulerAfter(5);
        expect([$to], charges: (int) ($to === 'paid'), paid: $to === 'paid');
        same(1, $provider->posts);
    }
}

// A replayed 500, or a scheduler that was down until the key expired, raises one alert.
foreach (['saved 500' => [5, 60, 5], 'lost reply' => [240, 5]] as $fault => $waits) {
    newOrder($fault);
    pay();
    array_map(runSchedulerAfter(...), $waits);
    same(409, pay('tok_2'));
    expect(['review'], charges: 1, paid: false, alerts: 1);
    foreach ([true, true, false] as $succeeded) {
        $service->settle(Payment::sole(), $succeeded);
        expect(['paid'], charges: 1, paid: true, alerts: 1);
    }
}

// A person finds that a payment in review charged nothing.
newOrder('lost request');
pay();
runSchedulerAfter(65);
$service->settle(Payment::sole(), succeeded: false);
same(204, pay());
expect(['failed', 'paid'], charges: 1, paid: true, alerts: 1);

// The total changes, or the order is paid in another way.
foreach ([['total' => '9.00'], ['paid_at' => '2029-12-31 12:00:00']] as $change) {
    $paid = isset($change['paid_at']);

    newOrder('lost request');
    pay();
    $order->update($change);
    runSchedulerAfter(5);
    expect(['review'], charges: 0, paid: $paid, alerts: 1);

    newOrder(fn () => $GLOBALS['order']->update($change) ? 'succeeded' : null);
    same([409, $paid ? 204 : 409], [pay(), pay()]);
    expect(['refund_due'], charges: 1, paid: $paid, alerts: 1);
}

// After a refund, a late report of the success is ignored, and the new total can be paid.
newOrder(fn () => $GLOBALS['order']->update(['total' => '9.00']) ? 'succeeded' : null);
pay();
Payment::sole()->update(['status' => 'refunded']);
$service->settle(Payment::sole(), succeeded: true);
same(204, pay());
same(['refunded' => 1999, 'paid' => 900], Payment::oldest('id')->pluck('amount', 'status')->all());

// A slow retry succeeds after the provider has declined its key, and another card has paid.
newOrder('lost request', function () use ($service) {
    $service->settle(Payment::sole(), succeeded: false);
    $service->pay($GLOBALS['order'], 'tok_2', null);

    return 'succeeded';
});
pay();
runSchedulerAfter(5);
expect(['refund_due', 'paid'], charges: 2, paid: true, alerts: 1);

// One payment's error does not stop the scheduler, which skips a payment settled in the meantime.
newOrder('lost request', 'lost request', 'lost request', function () use ($service) {
    $service->settle(Payment::latest('id')->first(), succeeded: false);

    return 500;
});
foreach (range(1, 3) as $number) {
    $service->pay(Order::create(['product_id' => 1, 'total' => '19.99']), 'tok_1', null);
}
runSchedulerAfter(5);
same(['pending', 'paid', 'failed'], Payment::orderBy('id')->pluck('status')->all());

// In a transaction, nothing is stored or sent, even if the caller catches the error.
newOrder('lost request');
DB::transaction(fn () => same(500, pay()));
expect([], charges: 0, paid: false);
pay();
DB::transaction(function () use ($service) {
    same(true, thrown($service->resume(...)) instanceof LogicException);
    same(true, thrown(fn () => $service->settle(Payment::sole(), true)) instanceof LogicException);
});
expect(['pending'], charges: 0, paid: false);

// Only in a test does one transaction, that of RefreshDatabase, not count.
newOrder();
app()->instance('env', 'testing');
DB::transaction(fn () => same([500, 204], [DB::transaction(fn () => pay()), pay()]));
app()->instance('env', 'production');

// A crash before each statement: that statement and all later ones fail.
$statementsLeft = INF;
DB::beforeExecuting(fn () => throw_if($GLOBALS['statementsLeft']-- <= 0, 'Crashed.'));
$chargedBeforeCrash = false;
for ($statements = 0, $crashed = true; $crashed; $statements++) {
    newOrder();
    $statementsLeft = $statements;
    pay();
    [$crashed, $statementsLeft] = [$statementsLeft < 0, INF];
    $chargedBeforeCrash |= $provider->charges && ! $order->fresh()->paid_at;
    runSchedulerAfter(5);
    $stored = Payment::exists();
    expect($stored ? ['paid'] : [], charges: (int) $stored, paid: $stored);
    same(204, pay());
    expect(['paid'], charges: 1, paid: true);
}
same(1, $chargedBeforeCrash);
