<?php
// Gives laravel_cases.php a real Redis, queue worker and scheduler, and a clock that it can advance.

use Illuminate\Console\Scheduling\{Schedule, ScheduleRunCommand};
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Queue\{Events\JobFailed, WorkerOptions};
use Illuminate\Support\{Carbon, Sleep};
use Symfony\Component\Console\{Input\ArrayInput, Output\NullOutput};

const IMPORTS = 'namespace App; use Cache, DB, Log, Order, Job;
    use Illuminate\Contracts\Queue\{ShouldBeUnique, ShouldBeUniqueUntilProcessing, ShouldQueue};
    use Illuminate\Queue\Middleware\WithoutOverlapping;';

$address = json_decode(getenv('REDIS_ADDRESS'), true);
config([
    'cache.default' => 'redis',
    'queue.default' => 'redis',
    'queue.connections.sync' => ['driver' => 'sync'],
    'database.redis.default' => $address + ['database' => 0],
    'database.redis.cache' => $address + ['database' => 1],
]);
Carbon::setTestNow('2030-01-01 12:00');
Sleep::fake();
Sleep::whenFakingSleep(fn ($duration) => Carbon::setTestNow(now()->add($duration)));
Event::listen(fn (JobFailed $event) => Job::$failure = $event->exception->getMessage());

class Order extends Illuminate\Database\Eloquent\Model
{
    use Illuminate\Database\Eloquent\SoftDeletes;

    protected $table = 'locked_orders';
}

function createOrder(): Order
{
    Schema::create('locked_orders', function ($table) {
        $table->id();
        $table->dateTime('shipped_at')->nullable();
        $table->timestamps();
        $table->softDeletes();
    });
    return Order::forceCreate(['id' => 42]);
}

trait CountsRuns
{
    use Illuminate\Bus\Queueable, Illuminate\Bus\Batchable, Illuminate\Foundation\Bus\Dispatchable;
    use Illuminate\Queue\InteractsWithQueue, Illuminate\Queue\SerializesModels;

    public function __construct(public int $orderId = 42, public ?Order $order = null) {}

    public function handle(): void
    {
        Job::$runs++;
        [$during, Job::$during] = [Job::$during, null];
        $during?->__invoke($this);
    }
}

class Job implements ShouldQueue
{
    use CountsRuns;

    public static int $runs = 0;
    public static string $failure = '';
    /** What happens in the middle of the next run. */
    public static ?Closure $during = null;
}

/** Evaluates code in a namespace, and returns its variables. */
function run(string $code, mixed ...$variables): array
{
    extract($variables + ['id' => 42]);
    eval(IMPORTS . $code);
    return get_defined_vars();
}

/** Defines a job class with these members, and returns its name. */
function job(string $members = '', string $interface = 'ShouldQueue'): string
{
    static $count = 0;
    $name = 'Job' . ++$count;
    run("class $name extends Job implements $interface { $members\n}");
    return "App\\$name";
}

function uniqueJob(string $members = ''): string
{
    return job($members, 'ShouldBeUnique');
}

function lockedJob(string $body = 'return [new WithoutOverlapping($key)];'): string
{
    return job("function middleware() { \$key = 42; $body\n}");
}

/** Runs the jobs that are due, and returns how many reached handle(). */
function work(?Closure $during = null): int
{
    [$before, Job::$during] = [Job::$runs, $during];
    for ($turn = 0; $turn < 5; $turn++) {
        app('queue.worker')->setCache(Cache::store())
            ->runNextJob('redis', 'default', new WorkerOptions(sleep: 0));
    }
    return Job::$runs - $before;
}

/** Tells whether a second job runs while the first has been running for this long. */
function overlaps(string $first, string $second, int $seconds = 0): bool
{
    $first::dispatch();
    work(function () use ($second, $seconds, &$runs) {
        elapse($seconds);
        $second::dispatch();
        $runs = work();
    });
    return [0 => false, 1 => true][$runs];
}

/** Runs `schedule:run` for a job or a closure with these options, and counts the closure's runs. */
function schedule(
    string $options, ?Closure $during = null, ?object $job = null, int $id = 42, string $setup = '',
): int {
    [$before, Job::$during] = [Job::$runs, $during];
    app()->instance(Schedule::class, $schedule = new Schedule('UTC'));
    run($setup, schedule: $schedule);
    $task = $job ? $schedule->job($job) : $schedule->call((new Job())->handle(...))->name('sync');
    run("\$task $options\n;", task: $task, id: $id);
    tap(new ScheduleRunCommand())->setLaravel(app())->run(new ArrayInput([]), new NullOutput());
    return Job::$runs - $before;
}

/** Advances Laravel's clock, and shortens every TTL by the same amount. */
function elapse(int $seconds): void
{
    Carbon::setTestNow(now()->addSeconds($seconds));
    foreach ([redis(), redis('cache')] as $redis) {
        foreach ($redis->keys('*') as $key) {
            if (($ttl = $redis->ttl($key)) > 0) {
                $redis->expire($key, $ttl - $seconds);
            }
        }
    }
}

/** Runs a function in a child process, and passes it a function that kills that process. */
function crash(Closure $start): void
{
    if (($child = pcntl_fork()) === 0) {
        $start(fn () => posix_kill(getmypid(), SIGKILL));
        exit(1);
    }
    pcntl_waitpid($child, $status);
    same(SIGKILL, pcntl_wtermsig($status));
}

/** Expects one result from the mistake and another from the fix, each on an empty Redis. */
function compare(string $mistake, string $fix, array $expected, Closure $scenario): void
{
    same($expected, array_map(function (string $code) use ($scenario) {
        redis()->flushall();
        return $scenario($code);
    }, [$mistake, $fix]));
}

/** Returns one of the framework's own configuration files, under this line of .env. */
function defaults(string $file, string $line = ''): array
{
    $_SERVER = Dotenv\Dotenv::parse($line) + $_SERVER;
    $loader = new Illuminate\Foundation\Bootstrap\LoadConfiguration();
    return (fn () => $this->getBaseConfiguration())->call($loader)[$file];
}

function redis(string $name = 'default'): Illuminate\Redis\Connections\Connection
{
    return app('redis')->connection($name);
}

function ttls(string $pattern, string $connection = 'default'): array
{
    return array_map(redis($connection)->ttl(...), redis($connection)->keys($pattern));
}

function acquire(string $key = 'order:42'): bool
{
    return Cache::lock($key, 600)->get();
}

function contains(string $phrase, ?string $text): void
{
    same(true, str_contains($text ?? '', $phrase), "'$text' lacks '$phrase'.");
}
