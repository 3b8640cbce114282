"""The pull requests for customers, stock, bookings, receipts and invoices, and their stated limits.

A second connection, `rival()`, commits while the script's own transaction has an older snapshot.
"""

import pytest

from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each

PRELUDE = r"""
    use App\Models\{Booking, Company, Customer, Invoice, Order, Product};
    use Illuminate\Database\UniqueConstraintViolationException as Duplicate;

    config(['database.connections.rival' => DB::getConfig()]);
    config(['database.connections.rival.name' => 'rival']);

    /** Runs the function on a second connection. */
    function rival(callable $function): mixed {
        return DB::usingConnection('rival', $function);
    }

    /** Runs the function in a transaction that has already read, and commits it. */
    function afterARead(callable $function): mixed {
        return DB::transaction(function () use ($function) {
            DB::table('migrations')->count();
            return $function();
        });
    }

    /** Like afterARead(), but follows the step for MariaDB, which moves the read out. */
    function inOwnTransaction(callable $function): mixed {
        return onMariaDb() ? DB::transaction($function) : afterARead($function);
    }

    function onMariaDb(): bool {
        return str_contains(DB::scalar('SELECT version()'), 'MariaDB');
    }

    /** Saves an invoice as the code before the pull request does. */
    function issueWithoutCounter(int $order_id, string $number): Invoice {
        return Company::find(1)->invoices()->create(compact('order_id', 'number'));
    }

    /** Books the same four nights for any guest, and returns the status code. */
    function book(string $guest, int $room = 1): int {
        $dates = ['check_in' => '2026-03-01', 'check_out' => '2026-03-05'];
        return status('POST', "/api/rooms/$room/bookings", $dates + ['guest' => "$guest@a.test"]);
    }

    /** Makes the next insert of this model throw. */
    function failOnce(string $model): void {
        $model::creating(function () {
            static $calls = 0;
            throw_if($calls++ === 0, 'The insert failed.');
        });
    }
"""


def run(tmp_path, name, database, code):
    Application(tmp_path, name).run(PRELUDE + code, database)


def search(application, name, *options):
    return application.explore(*pull_requests()[name].check, *options)


@needs("mysql")
@pytest.mark.parametrize(
    "name", ["find-or-create", "last-item", "overlapping-bookings", "invoice-numbers"]
)
def test_a_crash_or_a_lost_reply_at_any_step_does_no_damage(name, tmp_path):
    """A second request would make this search several times longer."""
    request, *options = [one for one in pull_requests()[name].check if not one.startswith("B=")]
    options += ["--workers", "A", "--faults", "!?", "--cut"]
    Application(tmp_path, name).explore(request.removeprefix("A="), *options).expect("holds")


@on_each()
def test_find_or_create(database, tmp_path):
    code = r"""
        $post = fn ($email) => send('POST', '/api/customers', ['email' => $email, 'name' => 'N']);
        same('{"id":1}', $post('ana')->getContent());
        disconnectWhileIdle();
        same('{"id":1}', $post('ana')->getContent());

        Customer::find(1)->delete();
        same(409, $post('ana')->getStatusCode());
        same([0, 1], [Customer::count(), Customer::withTrashed()->count()]);

        // The remedy for the stated limit.
        DB::transaction(function () use (&$winner) {
            Customer::count();
            $winner ??= rival(fn () => Customer::create(['email' => 'ben', 'name' => 'Ben']));
            $key = ['email' => 'ben'];
            $loser = Customer::withTrashed()->firstWhere($key)
                ?? Customer::withTrashed()->sharedLock()->createOrFirst($key, ['name' => 'N']);
            same([$winner->id, false], [$loser->id, $loser->wasRecentlyCreated]);
        }, attempts: onMariaDb() ? 3 : 1);

        Artisan::call('migrate:rollback', ['--step' => 1]);
        Customer::create(['email' => 'ana', 'name' => 'Ana']);
        same(true, thrown(fn () => Artisan::call('migrate')) instanceof Duplicate);
    """
    run(tmp_path, "find-or-create", database, code)


@on_each()
@pytest.mark.upstream_bug
def test_find_or_create_misses_the_winner_in_an_old_snapshot(database, tmp_path):
    """PostgreSQL finds it, because it takes a new snapshot for each statement."""
    code = r"""
        afterARead(function () {
            rival(fn () => Customer::create(['email' => 'ben', 'name' => 'Ben']));
            $response = send('POST', '/api/customers', ['email' => 'ben', 'name' => 'N']);
            same(DB::getDriverName() === 'mysql', $response->exception instanceof Duplicate);
        });
    """
    run(tmp_path, "find-or-create", database, code)


@on_each()
def test_last_item(database, tmp_path):
    code = r"""
        $buy = fn ($quantity) => status('POST', '/api/products/1/orders', compact('quantity'));
        $state = fn () => [Product::find(1)->stock, Order::count()];
        Product::query()->update(['stock' => 5]);
        Product::updated(function ($product) use (&$observed) { $observed = $product->stock; });

        same([422, 422, 409], [$buy(0), $buy(-1), $buy(6)]);
        failOnce(Order::class);
        same(500, afterARead(fn () => $buy(2)), 'The caller catches the error, and commits.');
        same([5, 3], $state());

        disconnectWhileIdle();
        same(201, $buy(2));
        same([3, 4], $state());
        same(3, $observed, 'Model events must fire.');

        inOwnTransaction(function () use ($buy) {
            same(201, rival(fn () => $buy(3)));
            same(409, $buy(1));
        });
        same([0, 5], $state());
    """
    run(tmp_path, "last-item", database, code)


@needs("mysql")
def test_an_order_line_inserted_before_the_lock_deadlocks(tmp_path):
    application = Application(tmp_path, "last-item")
    controller = "app/Http/Controllers/OrderController.php"
    application.replace(controller, "$product = ", "$product->orders()->create(); $product = ")
    search(application, "last-item").expect("violated", "Deadlock")


@on_each("mysql", "mariadb")
def test_overlapping_bookings(database, tmp_path):
    code = r"""
        $book = fn ($guest, $in, $out, $room = 1) => send('POST', "/api/rooms/$room/bookings", [
            'guest' => "$guest@example.test",
            'check_in' => "2026-03-$in",
            'check_out' => "2026-03-$out",
        ]);
        $status = fn (...$stay) => $book(...$stay)->getStatusCode();

        same(201, $status('Ana', 10, 15));
        disconnectWhileIdle();
        same(1, $book('Ana', 10, 15)->original->id, 'A retry gets the same booking.');
        foreach ([['Ben', 10, 15], ['Ben', 11, 12], ['Ben', '09', 16], ['Ana', 14, 16]] as $stay) {
            same(409, $status(...$stay));
        }
        foreach ([[20, 20], [21, 20], ['20 01:00', '20 02:00']] as $dates) {
            same(422, $status('Ben', ...$dates));
        }
        same([201, 201], [$status('Ben', '05', 10), $status('Ben', 15, 18)]);
        same(201, $status('Ben', 10, 15, room: 2));
        Booking::find(1)->update(['status' => 'cancelled']);
        same(201, $status('Ana', 10, 15), 'A cancelled booking is not taken for a retry.');
        same(409, $status('Ben', 10, 15));
        Booking::where('guest', 'Ana@example.test')->update(['status' => 'cancelled']);
        same(201, $status('Ben', 10, 15), 'A cancelled booking does not count.');

        $refused = fn () => afterARead(fn () => $book('Ana', 20, 22)->exception);
        same(true, $refused() instanceof LogicException);
        same(6, Booking::count());

        app()['env'] = 'testing';
        DB::beginTransaction(); // As RefreshDatabase does.
        same(true, $refused() instanceof LogicException);
        same(201, $status('Ana', 20, 22));
    """
    run(tmp_path, "overlapping-bookings", database, code)


@needs("mysql")
def test_without_its_guard_a_booking_inside_a_transaction_would_overlap(tmp_path):
    application = Application(tmp_path, "overlapping-bookings")
    application.replace("app/Http/Controllers/BookingController.php", "? 1 : 0", "? 1 : 1")
    code = """
        afterARead(fn () => same([201, 201], [rival(fn () => book('Ana')), book('Ben')]));
        same(2, Booking::count());
    """
    application.run(PRELUDE + code)


@needs("mysql")
def test_a_booking_does_not_block_another_room(tmp_path):
    """A gap lock on the bookings would block it, and two such requests would deadlock."""
    code = """
        rival(fn () => DB::unprepared('SET innodb_lock_wait_timeout = 1'));
        Booking::creating(function ($booking) use (&$meanwhile) {
            if ($booking->room_id === 1) {
                $meanwhile = rival(fn () => book('Ben', room: 2));
            }
        });
        same([201, 201], [book('Ana'), $meanwhile]);
    """
    run(tmp_path, "overlapping-bookings", "mysql", code)


@on_each()
def test_invoice_numbers(database, tmp_path):
    code = r"""
        Product::find(1)->orders()->createMany(array_fill(0, 9, ['total' => 500]));
        $post = fn ($order_id, $company = 1) =>
            send('POST', "/api/companies/$company/invoices", compact('order_id'));
        $issue = fn (...$arguments) => $post(...$arguments)->original->number;

        same('INV-0042', $issue(2));
        disconnectWhileIdle();
        same('INV-0042', $issue(2), 'A retry gets the same invoice.');
        failOnce(Invoice::class);
        same(500, afterARead(fn () => $post(3)->getStatusCode()), 'The caller still commits.');
        same('INV-0043', $issue(3), 'Neither the retry nor the failure used a number.');

        issueWithoutCounter(4, 'INV-0044');
        same('INV-0045', $issue(5));

        inOwnTransaction(function () use ($post, $issue) {
            same('INV-0046', rival(fn () => $issue(6)));
            $hasSnapshot = DB::getDriverName() === 'mysql' && !onMariaDb();
            same($hasSnapshot, $post(6)->exception instanceof Duplicate);
            same('INV-0047', $issue(7), 'The counter is current, although the snapshot is old.');
        });
        $numbers = array_map(fn ($number) => "INV-00$number", range(41, 47));
        same($numbers, Invoice::orderBy('number')->pluck('number')->all());

        Invoice::where('number', 'INV-0047')->delete();
        same('INV-0048', $issue(8), 'A deleted number is not used again.');
        same('INV-0001', $issue(9, Company::create(['name' => 'New'])->id));
    """
    run(tmp_path, "invoice-numbers", database, code)


@on_each()
def test_invoice_numbers_are_deployed_over_old_duplicates(database, tmp_path):
    code = r"""
        Product::find(1)->orders()->createMany(array_fill(0, 9, []));
        $migrate = fn () => thrown(fn () => Artisan::call('migrate'));
        Artisan::call('migrate:rollback', ['--step' => 2]);
        $old = [2 => 'INV-10000', 'INV-10000', 'INV-10000', 'INV-9999'];
        array_map(issueWithoutCounter(...), array_keys($old), $old);
        Company::create(['name' => 'B'])->invoices()
            ->create(['order_id' => 6, 'number' => 'INV-0041']);

        $unknown = issueWithoutCounter(7, '2025/17');
        same('Invoice 2025/17 has an unknown format.', $migrate()?->getMessage());
        $unknown->delete();

        // The old code repeats a number just before the index is built.
        DB::beforeExecuting(function ($sql) use (&$repeated) {
            if (str_contains($sql, 'old_duplicate_unique')) {
                $repeated ??= issueWithoutCounter(7, 'INV-9999');
            }
        });
        same([true, null], [$migrate() instanceof Duplicate, $migrate()]);
        same([10000, 41], Company::orderBy('id')->pluck('last_invoice_number')->all());
        same($old, Invoice::orderBy('id')->find([2, 3, 4, 5])->pluck('number', 'order_id')->all());

        // It still runs after the migration, but can no longer repeat a number.
        issueWithoutCounter(8, 'INV-10001');
        issueWithoutCounter(9, 'INV-10002');
        foreach (['INV-0041', 'INV-10000', 'INV-10002'] as $number) {
            same(true, thrown(fn () => issueWithoutCounter(10, $number)) instanceof Duplicate);
        }
        $response = send('POST', '/api/companies/1/invoices', ['order_id' => 10]);
        same('INV-10003', $response->original->number);
    """
    run(tmp_path, "invoice-numbers", database, code)


@on_each("mysql")
def test_job_before_commit(database, tmp_path):
    """The database queue on the second connection stands for a queue outside the transaction."""
    code = r"""
        class Refresh implements Illuminate\Contracts\Queue\ShouldQueue,
            Illuminate\Contracts\Queue\ShouldBeUniqueUntilProcessing {
            use Illuminate\Foundation\Queue\Queueable;
            public function handle(): void {}
        }
        $jobs = fn () => rival(fn () => DB::table('jobs')->count());
        $checkout = fn () => status('POST', '/api/products/1/checkout');
        $queue = ['connection' => 'rival'] + config('queue.connections.database');
        config([
            'queue.connections.redis' => $queue,
            'queue.connections.database' => $queue,
            'queue.connections.always' => ['after_commit' => true] + $queue,
            'cache.stores.database.connection' => 'rival',
        ]);

        afterARead(fn () => same([201, 0], [$checkout(), $jobs()]));
        same(1, $jobs(), 'The job waits for the outermost commit.');
        thrown(fn () => afterARead(fn () => throw_if($checkout() === 201)));
        same([4, 1], [Order::count(), $jobs()], 'A rollback drops the job.');

        afterARead(function () use ($jobs) {
            App\Jobs\SendReceipt::dispatch(Order::first())->onConnection('always');
            same(1, $jobs());
        });
        same(2, $jobs());

        // A waiting unique job starts before the commit, so it cannot see the change.
        $queuedAgain = function (callable $dispatch) use ($jobs) {
            Refresh::dispatch();
            afterARead(function () use ($dispatch) {
                $dispatch();
                rival(fn () => DB::table('jobs')->delete() + DB::table('cache_locks')->delete());
            });
            return $jobs();
        };
        same(1, $queuedAgain(fn () => DB::afterCommit(fn () => Refresh::dispatch())));

        Schema::drop('jobs');
        same([500, 5], [$checkout(), Order::count()], 'The order is saved, but its job is lost.');
    """
    run(tmp_path, "job-before-commit", database, code)


@needs("mysql")
def test_a_crash_after_the_commit_loses_the_job(tmp_path):
    application = Application(tmp_path, "job-before-commit")
    search(application, "job-before-commit", "--faults", "A!").expect("violated", "receipt_sent 0")


@needs("mysql")
def test_the_database_queue_commits_the_job_with_its_order(tmp_path):
    application = Application(tmp_path)
    application.replace("app/Jobs/SendReceipt.php", "'redis'", "'database'")
    code = """
        $counts = fn () => [Order::count(), DB::table('jobs')->count()];
        afterARead(function () use ($counts) {
            same(201, status('POST', '/api/products/1/checkout'));
            same([[4, 1], [3, 0]], [$counts(), rival($counts)]);
        });
        same([4, 1], rival($counts));
    """
    application.run(PRELUDE + code)
