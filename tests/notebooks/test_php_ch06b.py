"""Run the Laravel locks of chapter 06b and of the hour on a real server, and under the checker."""

import re

import pytest

from tests.lockcourse.checklist.patterns.test_recommended_locks import explore_with_stub, shop
from tests.lockcourse.checklist.pull_requests.application import needs
from tests.notebooks.listings import listing
from tests.php_stacks import current_php
from tests.requirements import php_of

__all__ = ["shop"]

pytestmark = needs()
#: Laravel with only its cache, because a search starts PHP over a hundred times.
CACHE_ONLY = r"""<?php
require 'Illuminate/autoload.php';
$app = new Illuminate\Foundation\Application();
$store = ['driver' => 'redis', 'connection' => 'cache', 'lock_connection' => 'default'];
$server = ['url' => getenv('REDIS_URL')];
$app->instance('config', new Illuminate\Config\Repository([
    'cache' => ['default' => 'redis', 'stores' => ['redis' => $store]],
    'database' => ['redis' => ['default' => $server, 'cache' => $server + ['database' => 1]]],
]));
$app->scoped(Illuminate\Support\Defer\DeferredCallbackCollection::class);
$app->register(Illuminate\Cache\CacheServiceProvider::class);
$app->register(Illuminate\Redis\RedisServiceProvider::class);
Illuminate\Support\Facades\Facade::setFacadeApplication($app);
$buildReport = fn () => file_get_contents(getenv('API_URL') . '/sales');
"""


def check_request(shop, code, *options):
    (shop.folder / "worker.php").write_text(CACHE_ONLY + request(code))
    command = "locklab explore 'php worker.php' --check correct-lock"
    return explore_with_stub(shop, command, *options)


def request(code):
    code = f"{code} echo 'labkit: returned ', $report, PHP_EOL;"
    if "flexible(" not in code:
        return code
    if current_php() != php_of("testing"):
        pytest.skip("Laravel 10 has no flexible(), as the chapter says.")
    return code + r"Illuminate\Support\defer()->invoke();"


@pytest.mark.parametrize(
    ("chapter", "quote"), [("one", "remember("), ("06b", "remember("), ("06b", "flexible(")]
)
def test_a_waiting_request_gets_the_holders_report(php, chapter, quote):
    result = php(
        r"""bootLaravel();
        $request = function ($buildReport) {""",
        listing(chapter, quote),
        r"""return $report; };
        $holder = new Fiber(fn () => $request(fn () => Fiber::suspend()));
        $holder->start();
        \Illuminate\Support\Sleep::whenFakingSleep(fn () => $holder->resume('first build'));
        echo json_encode($request(fn () => 'second build'));""",
        program=php_of("testing") if quote == "flexible(" else None,
    )
    assert result == "first build"


@pytest.mark.parametrize(
    ("quote", "pauses"),
    # If the old report expires in a pause between has() and flexible(), that build has no lock.
    [("remember(", "1"), ("flexible(", "0")],
)
def test_a_cold_cache_is_built_once(shop, quote, pauses):
    search = check_request(shop, listing("06b", quote), "--pauses", pauses)
    search.expect("holds", "API_URL/")


def test_the_hour_has_the_statements_of_the_chapter():
    hour, chapter = (
        re.sub(r"// .*|seconds: |\s", "", listing(name, "remember(")) for name in ("one", "06b")
    )
    assert hour == chapter


def test_without_the_second_check_it_is_built_twice(shop):
    code = listing("06b", "remember(").replace(
        "Cache::remember('report', 300, $buildReport)",
        "tap($buildReport(), fn ($new) => Cache::put('report', $new, 300))",
    )
    search = check_request(shop, code, "--pauses", "0", "--first")
    search.expect("violated", "API_URL/")


def test_an_old_report_is_served_while_one_request_rebuilds_it(shop):
    code = listing("06b", "flexible(")
    earlier = "Illuminate\\Support\\Carbon::setTestNow(now()->subHour());"
    setup = f"{CACHE_ONLY} {earlier} $buildReport = fn () => 'old'; {code}"
    (shop.folder / "setup.php").write_text(setup)
    risk = "stale-value:illuminate:cache:flexible:lock:sales"
    options = ["--setup", "php setup.php", "--accept", risk, "--pauses", "0"]
    check_request(shop, code, *options).expect("holds", "API_URL/")


@pytest.mark.parametrize(
    ("method", "emails", "minutes"), [("onOneServer", 1, [60]), ("withoutOverlapping", 2, [])]
)
def test_only_a_kept_key_stops_a_server_that_starts_a_second_later(php, method, emails, minutes):
    result = php(
        r"""bootLaravel();
        $sent = 0;
        $emailReport = function () use (&$sent) { $sent++; };
        foreach (['00', '01'] as $second) {
            \Illuminate\Support\Carbon::setTestNow("2026-03-01 06:00:$second");
            $schedule = new \Illuminate\Console\Scheduling\Schedule();""",
        listing("06b", "onOneServer").replace("->onOneServer", f"->{method}"),
        """ [$event] = $schedule->events();
            if (!$event->onOneServer || $schedule->serverShouldRun($event, now())) {
                $event->run(app());
            }
        }
        $minutes = array_map(fn ($key) => ceil($redis->ttl($key) / 60), $redis->keys('*0600'));
        echo json_encode([$sent, $minutes]);""",
    )
    assert result == [emails, minutes]
