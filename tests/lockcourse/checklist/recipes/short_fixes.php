<?php
// Runs the PHP snippets that test_short_fixes.py reads from the recipes.

use Illuminate\Http\{Request, UploadedFile};
use Illuminate\Support\Carbon;

const IMPORTS = 'use App\Models\Order, Illuminate\Bus\Queueable;
    use Illuminate\Database\Schema\Blueprint;
    use Illuminate\Foundation\Bus\Dispatchable;
    use Illuminate\Contracts\Queue\{ShouldQueue, ShouldBeUniqueUntilProcessing};
    use Illuminate\Queue\{InteractsWithQueue, Middleware\WithoutOverlapping};';

function source(string $key, string $framework = 'laravel'): string
{
    return json_decode(getenv('SNIPPETS'), true)[$framework][$key];
}

/** Runs code with these variables, and with $work in place of the comment for the reader's work. */
function run(string $code, ?Closure $work = null, mixed ...$variables): mixed
{
    $GLOBALS['work'] = $work ?? $GLOBALS['work'] ?? null;
    extract($variables);
    return eval(IMPORTS . preg_replace('~// .* here[.,].*~', '$GLOBALS["work"]();', $code));
}

/** Lets some time pass, and runs the next job. */
function work(int $seconds = 0, string $queue = 'default', string $connection = 'database'): void
{
    Carbon::setTestNow(now()->addSeconds($seconds));
    $options = new Illuminate\Queue\WorkerOptions(sleep: 0);
    app('queue.worker')->setCache(Cache::store())->runNextJob($connection, $queue, $options);
}

run('class Job implements ShouldQueue {
    use Dispatchable, InteractsWithQueue, Queueable;
    public $tries = 3;
    public function __construct(public $argument = null) {}
    public function handle() { $GLOBALS["handled"][] = $this->argument; }
}
class ImportFile extends Job {}
class CallPartner extends Job {}');

$redis = json_decode(getenv('REDIS_ADDRESS'), true);
config(['database.redis.cache' => $redis, 'database.redis.default' => $redis]);
same(true, Cache::lock('a') instanceof Illuminate\Cache\RedisLock, 'The line in .env applies.');
$other = DB::connectUsing('other', Arr::except(DB::getConfig(), 'name'));

// Files and random values.
foreach (['a', 'b'] as $line) {
    run(source('directory_already_exists'), dir: 'new/logs');
    run(source('half_written_file appended'), path: 'new/logs/log', line: $line);
}
same("a\nb\n", file_get_contents('new/logs/log'));
$error = thrown(fn () => run(source('directory_already_exists'), dir: 'new/logs/log'));
same(RuntimeException::class, $error::class);
same(32, strlen(run(source('parallel_calls_rejected unique') . 'return $nonce;')));

// Only an identical request from the same sender is refused.
$form = function (string $sender, string $text, string $content) {
    $files = ['upload' => UploadedFile::fake()->createWithContent('a.txt', $content)];
    $request = Request::create('/', 'POST', ['text' => $text], files: $files);
    $request->setLaravelSession(tap(Session::driver())->setId(str_repeat($sender, 40)));
    return $request;
};
$submit = fn ($case) => thrown(
    fn () => run(source('form_submitted_twice tolerable'), request: $form(...str_split($case)))
)?->getStatusCode();
same([null, null, null, null, 409], array_map($submit, ['aaa', 'baa', 'aba', 'aab', 'aaa']));

// A guest on an API route has no session, and a raw body has no fields.
$import = function (string $address, string $csv): ?int {
    $server = ['REMOTE_ADDR' => $address, 'CONTENT_TYPE' => 'text/csv'];
    $request = Request::create('/?list=1', 'POST', server: $server, content: $csv);
    $code = source('form_submitted_twice tolerable');
    return thrown(fn () => run($code, request: $request))?->getStatusCode();
};
same([null, null, null, 409], array_map($import, ['::1', '::2', '::1', '::1'], ['a', 'a', 'b', 'a']));

// An entry from a JSON column can exceed the 64 KB of MySQL's TEXT.
$migration = __DIR__ . '/../../../../lockcourse/checklist/patterns/partial_update/migration.php';
run(preg_replace('~<\?php|// else.*?// endif~s', '', file_get_contents($migration)));
DB::table('answers')->insert(['form_id' => 1, 'field' => 'a', 'answer' => str_repeat('x', 70000)]);
same(70000, strlen(DB::table('answers')->value('answer')));

// The job finds the upload after the request has gone.
$disks = ['local' => ['driver' => 'local', 'root' => getcwd()]];
config(['filesystems' => ['default' => 'local', 'disks' => $disks]]);
run(source('cleanup_deletes_in_use own_request'), request: $form('a', 'a', 'rows'));
work();
same('rows', Storage::get(array_pop($handled)));

// Only the dedicated worker calls the partner.
run($code = source('parallel_calls_rejected queued_jobs'), id: 7);
work();
same([], $handled);
work(queue: trim(Str::after($code, '--queue=')));
same([7], $handled);

// A burst causes one run, and a change during that run causes another one after it.
[$class, $change] = explode('// After each change:', source('job_queued_many_times best_effort'));
$events = [];
run($class . $change . $change, function () use (&$events, $change) {
    $events[] = 'start';
    if (count($events) === 1) {
        run($change, id: 1);
        work();
    }
    $events[] = 'end';
}, id: 1);
same(1, DB::table('jobs')->count());
array_map(work(...), [0, 20, 20]);
same(['start', 'end', 'start', 'end'], $events);

// A job is redelivered only after its timeout.
[$property, $setting] = explode("\n\n", source('queue_redelivers_long_job waste'));
config(['queue.connections.redis' => run("return [$setting];") + config('queue.connections.redis')]);
run("class Export extends Job { $property }");
Export::dispatch(8)->onConnection('redis');
work(Queue::connection('redis')->pop()->timeout() + 1, connection: 'redis');
same([7], $handled);
work(60, connection: 'redis');
same([7, 8], $handled);
Carbon::setTestNow();

// The lock is still held at the commit, and a worker that skips does not release it.
$code = source('lock_has_no_effect shared');
run($code, fn () => DB::afterCommit(fn () => $GLOBALS['free'] = Cache::lock('order:1')->get()), id: 1);
same(false, $free);
same(RuntimeException::class, thrown(fn () => DB::transaction(fn () => run($code, id: 1)))::class);
$sync = fn ($work = null) => run(source('lock_has_no_effect released'), $work, id: 1);
same(true, $sync(fn () => same([false, false], [$sync(), $sync()])));
same(true, $sync(fn () => null));

DB::transaction(function () {
    run(source('stale_cache_after_update briefly'), id: 1);
    Cache::put('product:1', 'refilled before the commit');
});
same(null, Cache::get('product:1'));

// The row is locked, and reads avoid an empty replica.
DB::setReadPdo($replica = new PDO('sqlite::memory:'));
$replica->exec('CREATE TABLE orders (id INT)');
$count = fn () => DB::table('orders')->count();
$unlocked = fn () => $other->table('orders')->lock('for update skip locked')->find(1);
foreach (['lock_has_no_effect row', 'replica_lag decision'] as $key) {
    $seen = null;
    run(source($key), fn () => $GLOBALS['seen'] = [$unlocked(), $count()], id: 1);
    same([null, 3], $seen);
}
foreach ([3 => true, 0 => false] as $orders => $wrote) {
    run(source('replica_lag page'), wroteRecently: $wrote);
    same($orders, $count());
}
run(source('replica_lag job'));
same(3, $count());

// Scoped services last for one request or job.
class CurrentTenant {}
class Settings {}
$bindings = source('state_leaks_between_requests private') . source('worker_uses_old_data memory');
(fn () => eval($bindings))->call(new App\Providers\AppServiceProvider(app()));
foreach ([CurrentTenant::class, Settings::class] as $service) {
    same($first = app($service), app($service));
    app()->forgetScopedInstances();
    same(false, $first === app($service));
}

// Laravel locks the session of a route that does not ask for it.
config(['session' => run('return [' . source('session_data_lost laravel') . '];') + config('session')]);
Route::get('/poll', fn () => [Cache::lock('session:' . Session::getId())->get()])
    ->middleware(Illuminate\Session\Middleware\StartSession::class);
same('[false]', send('GET', '/poll')->getContent());
same([30, 30], [Session::defaultRouteBlockLockSeconds(), Session::defaultRouteBlockWaitSeconds()]);

// phpredis locks the session until it is closed.
foreach (parse_ini_string(source('session_data_lost lockable')) as $name => $value) {
    same(true, ini_set($name, $value) !== false, $name);
}
ini_set('session.save_handler', 'redis');
session_save_path($redis['port'] ? "tcp://$redis[host]:$redis[port]" : "unix://$redis[host]");
$locks = fn () => count(Cache::connection()->client()->rawCommand('KEYS', '*_LOCK'));
$request = new Symfony\Component\HttpFoundation\Request();
foreach (['php', 'symfony'] as $framework) {
    foreach (['no', 'yes'] as $writesLate) {
        if ($framework === 'php') {
            session_start();
        } else {
            $request->setSession(tap(new Symfony\Component\HttpFoundation\Session\Session())->start());
        }
        same(1, $locks());
        run(source("session_blocks_requests $writesLate", $framework), request: $request);
        same(0, $locks());
    }
}

echo json_encode('finished');
