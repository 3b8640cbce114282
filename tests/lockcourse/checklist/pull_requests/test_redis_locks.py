"""The pull requests that use Laravel's Redis locks: cache-stampede and lock-expires."""

import re
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from lockcourse.checklist.pull_requests import pull_requests
from locklab.servers import running
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.pull_requests.application import Application, needs

pytestmark = needs("redis")
DASHBOARD = "app/Http/Controllers/DashboardController.php"
#: Stores a report that is ten minutes old.
STALE_REPORT = r"""<?php
require 'bootstrap/autoload.php';
(require 'bootstrap/app.php')->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
Illuminate\Support\Carbon::setTestNow(now()->subMinutes(10));
app('cache')->store('redis')->flexible('sales-report', [300, 86400], fn () => ['total' => 1]);
"""


@pytest.fixture
def env():
    """Laravel's variables for a Redis server that the test may reconfigure."""
    with running("started") as server:
        url = urlsplit(server.url)
        with FaultyProxy((url.hostname, url.port) if url.port else url.path) as proxy:
            yield {
                "REDIS_URL": f"redis://127.0.0.1:{proxy.port}",
                "REPORT_URL": "http://reports.test",
                "SEARCH_URL": "http://search.test",
            }


def test_the_dashboard_waits_only_for_its_first_report_and_survives_failures(env, tmp_path):
    script = r"""
        Illuminate\Support\Sleep::fake();
        Illuminate\Support\Sleep::whenFakingSleep(fn () => Fiber::suspend('waiting'));
        Http::fake(function () use (&$answer) {
            return $answer();
        });
        $get = function () {
            app()->forgetScopedInstances();
            $response = send('GET', '/api/dashboard');

            return $response->isOk() ? $response->getContent() : $response->getStatusCode();
        };
        $failures = [fn () => Http::response([], 500), fn () => Http::response('Not JSON')];

        foreach ($failures as $answer) {
            same(500, $get(), 'A failure must not be cached, or keep the lock.');
        }
        $second = new Fiber($get); // Any other request that waits fails, because it has no fiber.
        $answer = function () use ($second, &$meanwhile) {
            $meanwhile = $second->start() ?? $second->getReturn();

            return Http::response([]);
        };
        same(['[]', 'waiting'], [$get(), $meanwhile]);
        $second->resume();
        same('[]', $second->getReturn());

        Illuminate\Support\Carbon::setTestNow(now()->addSeconds(301));
        foreach ($failures as $answer) {
            same('[]', $get());
        }
        $answer = function () use ($get, &$meanwhile) {
            $meanwhile = $get();

            return Http::response([2]);
        };
        same(['[]', '[]', '[2]'], [$get(), $meanwhile, $get()]);
        same(6, Http::recorded()->count());

        $cache = Cache::store('redis');
        same([2], $cache->flexible('sales-report', [0, 86400], fn () => [3], ['seconds' => 60]));
        defer()->invoke();
        same('[3]', $get(), 'The note on rebuilding early is wrong.');
    """
    Application(tmp_path, "cache-stampede").run(script, None, env)


def test_the_step_for_a_placeholder_lets_nobody_wait(env: dict[str, str], tmp_path: Path) -> None:
    [step] = [one for one in pull_requests()["cache-stampede"].steps if "placeholder" in one]
    waiting, immediate, is_busy = re.findall("`(.*?)`", step)
    application = Application(tmp_path, "cache-stampede")
    application.replace(DASHBOARD, "return $cache->lock", "$report = $cache->lock")
    application.replace(
        DASHBOARD, waiting, f"{immediate}; return $report {is_busy} ? [0] : $report"
    )
    script = r"""
        $get = fn () => send('GET', '/api/dashboard')->getContent();
        Http::fake(function () use ($get, &$meanwhile) {
            $meanwhile = $get();

            return Http::response([]);
        });
        same(['[]', '[0]', '[]', 1], [$get(), $meanwhile, $get(), Http::recorded()->count()]);
    """
    application.run(script, None, env)


def test_an_edit_shows_at_once_if_it_forgets_the_new_key(
    env: dict[str, str], tmp_path: Path
) -> None:
    old, new = re.findall("`(.*?)`", pull_requests()["cache-stampede"].steps[0])
    script = r"""
        Http::fakeSequence()->push([10])->push([20]);
        $get = fn () => send('GET', '/api/dashboard')->getContent();
        $warmUp = fn () => app()->call('App\Http\Controllers\DashboardController@show');
        $warmUp();
        Cache::store('redis')->OLD;
        same(['[10]', 1], [$get(), Http::recorded()->count()]);
        Cache::store('redis')->NEW;
        same(['[20]', '[20]'], [$get(), $get()]);
    """
    script = script.replace("OLD", old).replace("NEW", new)
    Application(tmp_path, "cache-stampede").run(script, None, env)


def test_predis_needs_its_own_name_for_the_timeout(env: dict[str, str], tmp_path: Path) -> None:
    script = r"""
        require_once 'Predis/autoload.php';
        $waitForReply = function (string $option) {
            $config = ['default' => ['url' => getenv('REDIS_URL'), $option => 0.05]];
            (new Illuminate\Redis\RedisManager(app(), 'predis', $config))->blpop('empty', 0.5);
        };
        $waitForReply('read_timeout');
        $error = thrown(fn () => $waitForReply('read_write_timeout'));
        same(true, $error instanceof Predis\Connection\ConnectionException);
    """
    Application(tmp_path).run(script, None, env)


def search_dashboard(application, *options):
    return application.explore(*pull_requests()["cache-stampede"].check, *options, database=None)


def test_without_its_ttl_a_crashed_rebuild_leaves_a_permanent_lock(tmp_path):
    """By default, flexible() gives its lock no TTL."""
    application = Application(tmp_path, "cache-stampede")
    (application.folder / "stale.php").write_text(STALE_REPORT, "utf-8")
    application.replace(DASHBOARD, ", lock: ['seconds' => 60]", "")
    check = ["--workers", "A", "--faults", "!", "--check", "freed-after-crash"]
    search_dashboard(application, "--setup", "php stale.php", *check).expect("violated")


def test_the_note_for_older_versions_renews_only_its_own_lock(env, tmp_path):
    [note] = [one for one in pull_requests()["lock-expires"].notes if "->eval(" in one]
    [renewal] = re.findall("`([^`]*->eval[^`]*)`", note)
    script = r"""
        $store = Cache::store('redis');
        $ttl = fn () => $store->lockConnection()->ttl($store->getPrefix().'index-articles');
        $renew = fn ($lock) => (bool) RENEWAL;
        [$mine, $other] = [$store->lock('index-articles', 600), $store->lock('index-articles')];

        same([false, true], [$renew($mine), $mine->get()]);
        same([false, true], [$renew($other), $ttl() > 60]);
        same([true, true], [$renew($mine), $ttl() > 0 && $ttl() <= 60]);
    """
    Application(tmp_path, "lock-expires").run(script.replace("RENEWAL", renewal), None, env)


@needs("mysql")
def test_the_job_stops_without_its_lock_and_a_later_attempt_finishes(env, tmp_path):
    application = Application(tmp_path, "lock-expires")
    application.replace("app/Jobs/IndexArticles.php", "sleep(20);", "")
    script = r"""
        $lock = fn () => Cache::store('redis')->lock('index-articles', 600);
        $sent = [];
        Http::fake(function ($request) use (&$sent, &$during) {
            $sent[] = $id = (int) basename($request->url());

            return Http::response([], $during($id) ?? 200);
        });
        $work = function () {
            Illuminate\Support\Carbon::setTestNow(now()->addSeconds(61));
            Artisan::call('queue:work redis-long --once --sleep=0');

            return Queue::connection('redis-long')->size();
        };
        App\Jobs\IndexArticles::dispatch();

        $other = $lock();
        same(true, $other->get());
        same([1, 1, 1, 1, []], [$work(), $work(), $work(), $work(), $sent], 'It must requeue.');
        $other->release();

        $during = function (int $id) use ($lock, $other) {
            if ($id === 2) { // The lock expires, and another worker acquires it.
                $lock()->forceRelease();
                same(true, $other->get());
            }
        };
        same([1, [1, 2]], [$work(), $sent], 'It must finish its step, and then stop.');
        same(true, $other->release(), "It must not release the other worker's lock.");

        $during = fn (int $id) => $id === 4 ? 500 : null;
        same([1, [1, 2, 3, 4]], [$work(), $sent]);
        $during = fn () => null;
        same([0, [1, 2, 3, 4, 4, 5]], [$work(), $sent]);
        same([0, true], [DB::table('failed_jobs')->count(), $lock()->get()]);
    """
    application.run(script, env=env | {"CACHE_STORE": "redis"})


@needs("mysql")
def test_a_failed_release_is_logged_and_keeps_the_jobs_outcome(
    env: dict[str, str], tmp_path: Path
) -> None:
    application = Application(tmp_path, "lock-expires")
    application.replace("app/Jobs/IndexArticles.php", "sleep(20);", "")
    script = r"""
        $scripts = fn (string $rule) => app('redis')->acl('SETUSER', 'default', $rule);
        $expire = fn () => Cache::store('redis')->lock('index-articles')->forceRelease();
        $faults = [
            [fn () => null, []],
            [$expire, ['warning']],
            [fn () => $scripts('-eval'), ['error', 'warning']], // The release throws.
        ];
        Log::listen(function ($entry) use (&$logged) {
            $logged[] = $entry->level;
        });
        Http::fake(function () use (&$fault, &$status) {
            $fault();

            return Http::response([], $status);
        });
        DB::table('articles')->where('id', '>', 1)->delete();
        foreach ($faults as [$fault, $expected]) {
            foreach ([200 => null, 500 => 500] as $status => $errorCode) {
                $logged = [];
                DB::table('articles')->update(['indexed' => false]);
                $error = thrown((new App\Jobs\IndexArticles)->handle(...));
                $scripts('+eval');
                $expire();
                same([$errorCode, $expected], [$error?->getCode(), $logged]);
            }
        }
    """
    application.run(script, env=env)


@needs("mysql")
@pytest.mark.parametrize(
    ("store", "lock_options", "refreshes"),
    [
        pytest.param("database", "[]", False, marks=pytest.mark.upstream_bug),
        pytest.param("redis", "[]", False, marks=pytest.mark.upstream_bug),
        ("redis", "['pack_ignore_numbers' => true]", True),
    ],
)
def test_the_notes_on_where_a_held_lock_can_be_refreshed(
    store, lock_options, refreshes, env, tmp_path
):
    script = rf"""
        Illuminate\Support\Carbon::setTestNow(now());
        $config = ['options' => ['serializer' => \Redis::SERIALIZER_PHP]];
        $config += config('database.redis');
        $config['default'] += {lock_options};
        app()->instance('redis', new Illuminate\Redis\RedisManager(app(), 'phpredis', $config));
        Cache::purge('redis');
        $lock = Cache::store('{store}')->lock('index-articles', 60);
        echo json_encode([$lock->get(), $lock->refresh()]);
    """
    assert Application(tmp_path, "lock-expires").run(script, env=env) == [True, refreshes]
