"""Run the PHP blocks of chapter 06 and its library notes against a real Redis server."""

import re
import subprocess

import pytest

from tests.lockcourse.checklist.patterns.test_laravel_jobs import APPLICATION
from tests.notebooks.contents import block
from tests.notebooks.listings import listing
from tests.php_stacks import current_php
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("current-php")


@pytest.fixture
def run(php):
    return lambda code: php(listing("06", "function acquireWithRetry"), code)


def test_retries_until_the_lock_is_free(run):
    code = """
        $redis->set('lock', 'other', ['px' => 100]);
        $token = acquireWithRetry($redis, 'lock', 100_000);
        echo json_encode([$token && $token !== 'other', $redis->get('lock') === $token]);
    """
    assert run(code) == [True, True]


def test_busy_and_unavailable_differ(run):
    code = """
        $redis->set('lock', 'other');
        foreach ([$redis, new Redis()] as $client) {
            try {
                $results[] = acquireWithRetry($client, 'lock', 100);
            } catch (Exception $e) {
                $results[] = $e::class;
            }
        }
        echo json_encode([...$results, $redis->get('lock')]);
    """
    assert run(code) == [None, "RedisException", "other"]


def test_laravels_checkout_with_block_waits_and_tells_busy_from_unavailable(php):
    checkout = block("02", "Cache::lock(").replace("$lock->get()", "$lock->block(2)")
    code = rf"""
        bootLaravel();
        $checkout = fn () => true;
        $buy = function () use ($checkout) {{
            try {{
                eval(<<<'LISTING'
{checkout}
LISTING);
                return $bought;
            }} catch (Exception $e) {{
                return class_basename($e);
            }}
        }};
        $redis->set('lock:credit', 'other');
        $results = [$buy()];
        \Illuminate\Support\Sleep::fake(false);
        $redis->pExpire('lock:credit', 100);
        $results[] = $buy();
        (fn () => $this->client = new Redis())->call(Cache::lockConnection()); // not connected
        echo json_encode([...$results, $buy()]);
    """
    assert php(code) == ["LockTimeoutException", True, "RedisException"]


@pytest.fixture
def deliver(php, real):
    """Deliver the job twice. Return its error, the return's amount and state, and the credit."""
    db = real(
        "MariaDB",
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "CREATE TABLE returns (id INT PRIMARY KEY, customer_id INT, amount INT, state TEXT)",
        "INSERT INTO customers VALUES (1, 100)",
        "INSERT INTO returns VALUES (7, 1, 30, 'pending')",
    )
    job = listing("06", "$returnId")
    return lambda code: php(
        "bootLaravel(); $returnId = 7; $error = null; $rival = new PDO($dsn);",
        code,
        f"try {{ {job} {job} }} catch (Exception $e) {{ $error = class_basename($e); }}",
        "$row = $rival->query('SELECT amount, state, credit FROM returns, customers');",
        "echo json_encode([$error, ...$row->fetch(PDO::FETCH_NUM)]);",
        dsn=db.dsn,
    )


@pytest.mark.needs("mariadb")
def test_the_amount_cannot_change_between_the_jobs_read_and_its_record(deliver):
    correct_after_each_query = r"""
        $rival->exec('SET innodb_lock_wait_timeout = 0');
        \Illuminate\Support\Facades\DB::listen(function () use ($rival) {
            try {
                $rival->exec("UPDATE returns SET amount = 50 WHERE state = 'pending'");
            } catch (PDOException) {
            }
        });"""
    assert deliver(correct_after_each_query) == [None, 30, "credited", 130]


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("code", ["$returnId = 8;", "$rival->exec('UPDATE customers SET id = 2');"])
def test_a_job_without_its_return_or_customer_fails_and_records_nothing(deliver, code):
    assert deliver(code) == ["RecordsNotFoundException", 30, "pending", 100]


def test_the_example_jobs_attempts_outlast_a_crashed_holders_lock():
    job = (ROOT / "examples/laravel-app/fixes/without-overlapping.php").read_text("utf-8")
    tries, delay, ttl = map(int, re.findall(r"(?:\$tries = |After\()(\d+)", job))
    assert (tries - 1) * delay > ttl


@pytest.fixture
def laravel(tmp_path):
    """Run PHP in an application with a real queue worker, and return the words that it prints."""

    def run_script(script):
        path = tmp_path / "script.php"
        path.write_text(f"<?php namespace App; require '{APPLICATION}';\n{script}", "utf-8")
        command = [current_php(), "-d", "error_reporting=E_ERROR", path, '["sqlite::memory:"]']
        result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout.split()

    return run_script


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", ["2", "expired", "1"]),
        ("->shared()", "", ["1", "2", "expired"]),
        ("->expireAfter(60)", "", ["2", "expired"]),
        ("retryUntil", "unused", ["2", "MaxAttemptsExceededException", "expired"]),
    ],
)
def test_a_product_job_outlasts_another_classs_crashed_job(laravel, old, new, expected):
    script = r"""
        use Illuminate\Support\Carbon;

        class Sync extends ProductJob { function handle() { echo "$this->productId\n"; } }
        class Crashing extends ProductJob {}

        $job = new Crashing(1);
        $holder = new \Fiber(fn () => $job->middleware()[0]->handle($job, \Fiber::suspend(...)));
        $holder->start(); // It never reaches its release.
        dispatch(new Sync(1));
        dispatch(new Sync(2));
        $start = now();
        foreach ([1, 2, 10, 70] as $second) {
            $second > 60 && print "expired\n";
            Carbon::setTestNow($start->copy()->addSeconds($second - 60)); // work() adds a minute.
            work();
        }"""
    assert laravel(block("notes", "class ProductJob").replace(old, new) + script) == expected


def test_a_product_job_waits_after_an_exception(laravel):
    script = r"""
        class Sync extends ProductJob { function handle() { throw new \Error(); } }

        dispatch(new Sync(1));
        $start = now();
        foreach ([1, 2, 40] as $second) {
            echo "$second\n";
            \Illuminate\Support\Carbon::setTestNow($start->copy()->addSeconds($second - 60));
            work();
        }"""
    output = laravel(block("notes", "class ProductJob") + script)
    assert output == ["1", "Error", "2", "40", "Error"]


UNIQUE_JOB = r"""
    class Sync extends QueuedJob implements \Illuminate\Contracts\Queue\ShouldBeUnique {
        public $tries = 2;
        function handle() { echo "run\n"; if ($this->attempts() === 1) { %s } }
    }
    Sync::dispatch();"""


@pytest.mark.parametrize(
    ("during_the_run", "script", "runs"),
    [
        pytest.param("", "Sync::dispatch(); work(); work();", 1, id="while it waits"),
        pytest.param("", "work(); Sync::dispatch(); work();", 2, id="after it has finished"),
        pytest.param("Sync::dispatch();", "work(); work();", 1, id="during the run"),
        pytest.param("work(); work();", "work();", 2, id="redelivered during the run"),
        pytest.param(
            "",
            r"""app('db')->connection('queue')->table('jobs')->delete();
            \Illuminate\Support\Carbon::setTestNow(now()->addYear()); Sync::dispatch(); work();""",
            0,
            id="after it was lost",
        ),
    ],
)
def test_a_unique_job_drops_dispatches_but_not_redeliveries(laravel, during_the_run, script, runs):
    assert laravel(UNIQUE_JOB % during_the_run + script) == ["run"] * runs


SLOW_JOB = r"""
    class Slow extends QueuedJob {
        function __construct(public $tries = null) {}
        function handle() {
            echo "start\n";
            if ($this->attempts() === 1) {
                work(); // Each call lets the whole retry_after pass.
            }
            echo "end\n";
        }
    }
    $lock = new \Illuminate\Queue\Middleware\WithoutOverlapping(7);
    dispatch(%s);
    work();
    work();"""


@pytest.mark.parametrize(
    ("job", "expected"),
    [
        ("new Slow()", "start MaxAttemptsExceededException end"),
        ("new Slow(3)", "start start end end"),
        ("(new Slow(3))->through([$lock])", "start end start end"),
    ],
    ids=["one attempt", "three attempts", "WithoutOverlapping"],
)
def test_a_job_that_outlasts_retry_after_is_delivered_again(laravel, job, expected):
    assert laravel(SLOW_JOB % job) == expected.split()


def test_block_retries_at_a_fixed_interval(laravel):
    script = r"""
        use Illuminate\Support\{Facades\Cache, Sleep};

        Sleep::fake(syncWithCarbon: true);
        Sleep::whenFakingSleep(fn ($duration) => print "$duration->totalMilliseconds\n");
        Cache::lock('stock', 10)->get();
        try {
            Cache::lock('stock', 10)->block(2);
        } catch (\Illuminate\Contracts\Cache\LockTimeoutException) {
        }"""
    delays = laravel(script)
    assert len(delays) > 1 and set(delays) == {"250"}


def test_the_schedulers_locks_on_redis(php):
    code = r"""
        bootLaravel();
        config(['cache.stores.redis.connection' => 'locks']); // Laravel 10's scheduler uses this.
        $schedule = fn () => new \Illuminate\Console\Scheduling\Schedule();
        $task = fn () => $schedule()->call(fn () => null)->name('report');
        $claims = fn ($time) => $schedule()->serverShouldRun($task()->onOneServer(), $time);
        $now = now();
        $results = [$claims($now), $claims($now), $claims($now->copy()->addMinute())];

        [$slow, $next] = [$task()->withoutOverlapping(), $task()->withoutOverlapping()];
        $key = $slow->mutexName();
        $results[] = $slow->shouldSkipDueToOverlapping();
        $results[] = $next->shouldSkipDueToOverlapping();
        $results[] = round($redis->ttl($key) / 3600);
        echo json_encode($results);
    """
    assert php(code) == [True, False, True, False, True, 24]


@pytest.mark.upstream_bug
def test_the_scheduler_releases_another_owners_lock(php):
    code = r"""
        bootLaravel();
        config(['cache.stores.redis.connection' => 'locks']);
        $schedule = new \Illuminate\Console\Scheduling\Schedule();
        $slow = $schedule->call(fn () => null)->name('report')->withoutOverlapping();
        $slow->shouldSkipDueToOverlapping();
        $redis->set($slow->mutexName(), 'the next owner');
        $slow->mutex->forget($slow);
        echo $redis->exists($slow->mutexName());
    """
    assert php(code) == 0
