"""The recipes' short Redis fixes work, and our locks replace a library's only for a reason."""

import subprocess
from pathlib import Path

import pytest
import redis

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.model import catalogue, next_questions, recommend
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.patterns.harness.catalogue import scenario
from tests.lockcourse.checklist.patterns.harness.lab import Violation, redis_url
from tests.lockcourse.checklist.patterns.harness.network_faults import RedisTimeoutLab
from tests.php_stacks import current_php

pytestmark = [pytest.mark.needs("current-php", "redis"), pytest.mark.slow]
APPLICATION = Path(__file__).parents[1] / "patterns/harness/laravel_application.php"
USE_REDIS = r"""
    use Illuminate\Console\Scheduling;
    use Illuminate\Queue\Middleware\WithoutOverlapping;
    use Illuminate\Support\Facades\{Cache, Facade, Redis};

    class Schedule extends Facade { // Laravel 10 lacks this facade.
        static function getFacadeAccessor() { return Scheduling\Schedule::class; }
    }
    $server = ['host' => '127.0.0.1', 'port' => $argv[2], 'password' => $argv[3]];
    config(['database.redis' => ['client' => 'phpredis', 'default' => $server]]);
    config(['cache.default' => 'redis', 'cache.stores.redis.driver' => 'redis']);
    config(['cache.prefix' => 'shop']);
    $app->register(\Illuminate\Redis\RedisServiceProvider::class);"""


def snippet(recipe, containing):
    sources = [one.source for fix in catalogue().recipes[recipe].fixes for one in fix.snippets]
    return next(source for source in sources if containing in source)


@pytest.fixture
def server():
    with redis.Redis.from_url(redis_url()) as client:
        client.flushall()
        yield client


@pytest.fixture
def laravel(server):
    """Run PHP in an application whose cache is in Redis, and return the words that it prints."""
    settings = server.connection_pool.connection_kwargs

    def run(script):
        code = f"namespace App; require '{APPLICATION}'; {USE_REDIS} {script}"
        arguments = ['["mysql:"]', str(proxy.port), settings.get("password") or ""]
        php = subprocess.run([current_php(), "-r", code, *arguments], capture_output=True)
        assert php.returncode == 0, php.stdout + php.stderr
        return php.stdout.decode().split()

    with FaultyProxy(settings.get("path") or (settings["host"], settings["port"])) as proxy:
        yield run


def minutes_left(server):
    return [round(server.ttl(key) / 60) for key in server.keys("*")]


def test_only_the_first_server_runs_the_task(laravel):
    script = f"""{snippet("cron_on_every_server", "onOneServer")}
        [$task] = Schedule::events();
        echo (int) (!$task->onOneServer || Schedule::serverShouldRun($task, now()->setTime(9, 0)));
    """
    assert laravel(script) + laravel(script) == ["1", "0"]


@pytest.mark.parametrize("recipe", ["cron_overlaps_itself", "lock_stays_after_crash"])
def test_a_scheduled_task_is_skipped_until_its_lock_expires(laravel, server, recipe):
    script = f"""$reports = new class {{ function build() {{}} }};
        {snippet(recipe, "withoutOverlapping(30)")}
        echo Schedule::events()[0]->shouldSkipDueToOverlapping() ? 'skipped' : 'started';"""
    assert laravel(script) + laravel(script) == ["started", "skipped"]
    assert minutes_left(server) == [30]


def test_a_crash_leaves_a_cache_lock_that_expires(laravel, server):
    script = "$reports = new class { function build() { exit('crashed'); } };"
    script += snippet("lock_stays_after_crash", "Cache::lock(")
    assert laravel(script) + laravel(script) == ["crashed"]
    assert minutes_left(server) == [30]


@pytest.mark.parametrize("recipe", ["same_job_twice_at_once", "lock_stays_after_crash"])
def test_a_job_outlasts_the_lock_of_another_class_that_crashed(laravel, server, recipe):
    jobs = f"""
        class Sync extends QueuedJob {{
            public $accountId = 42;
            {snippet(recipe, "middleware()")}
            function handle() {{ echo 'done '; }}
        }}
        class Export extends Sync {{ function handle() {{ exit('crashed'); }} }}"""
    assert laravel(jobs + "Export::dispatch(); work();") == ["crashed"]
    assert minutes_left(server) == [10]
    wait = "Sync::dispatch(); work(); work(); echo 'expired '; Redis::flushdb(); work(); work();"
    assert laravel(jobs + wait) == ["expired", "done"]


def test_a_queued_listener_needs_the_middleware_as_a_class(laravel):
    members = snippet("same_job_twice_at_once", "middleware()")
    function = members.partition("[function ")[2].partition("];")[0]
    script = rf"""
        class LockAccount {{ public $accountId = 42; function handle{function} }}
        class Inline implements \Illuminate\Contracts\Queue\ShouldQueue {{
            {members}
            function handle() {{ echo 'done '; }}
        }}
        class WithClass extends Inline {{
            function middleware(): array {{ return [new LockAccount()]; }}
        }}
        foreach ([Inline::class, WithClass::class] as $listener) {{
            app('events')->listen($listener, $listener);
            try {{ event($listener); }} catch (\Exception) {{ echo 'refused '; }}
        }}
        ($lock = Cache::lock('laravel-queue-overlap:account:42'))->get();
        work(); echo 'released '; $lock->release(); work();"""
    assert laravel(script) == ["refused", "released", "done"]


def test_every_language_increments_the_counter(laravel, server):
    recipe = "counter_loses_increments"
    php = snippet(recipe, "Redis::incrby") + snippet(recipe, "->incrBy")
    laravel(f"$postId = 42; $redis = Redis::client(); {php}")
    exec(snippet(recipe, "redis.incrby"), {"redis": server, "post_id": 42})
    assert server.execute_command(*snippet(recipe, "INCRBY").split()) == 4


@pytest.mark.parametrize("serializer", ["NONE", "PHP"])
def test_the_substitute_for_refresh_renews_only_its_own_lock(laravel, server, tmp_path, serializer):
    listing = tmp_path / "listing.php"
    listing.write_text(render("renewed_redis_lock", "laravel").source)
    script = f"""require '{listing}';
        config(['database.redis.options.serializer' => \\Redis::SERIALIZER_{serializer}]);
        ($own = Cache::lock('a', 600))->get();
        foreach ([Cache::lock('a', 600), $own] as $lock) {{
            echo (int) refreshOnOlderLaravel($lock, 'a'), ' ';
        }}"""
    assert laravel(script) == ["0", "1"]
    assert minutes_left(server) == [1]


LIBRARY_LOCKS = {
    "python": """
def reply(redis, assistant, pk):
    lock = redis.lock(f"lock:conversation:{pk}", timeout=120)
    if not lock.acquire(blocking=False):
        return False
    try:
        return assistant.reply(pk)
    finally:
        lock.release()""",
    "php": r"""<?php
        use Symfony\Component\Lock\{Key, Lock, Store\RedisStore};
        require_once 'Symfony/Component/Lock/autoload.php';

        function reply(\Redis $redis, object $assistant, int $id): mixed {
            // Without the factory, whose name would make the harness pass a Predis client.
            $lock = new Lock(new Key("conversation:$id"), new RedisStore($redis), 120, false);
            if (!$lock->acquire()) { return false; }
            try { return $assistant->reply($id); } finally { $lock->release(); }
        }""",
}


@pytest.mark.upstream_bug
@pytest.mark.parametrize(
    "language, message",
    [("python", "Both requests were told that it is busy"), ("php", "earlier command's reply")],
)
def test_the_librarys_own_lock_fails_after_a_timeout(language, message):
    pattern = "redis_lock/busy_reply"
    with RedisTimeoutLab(pattern, scenario(pattern)["CASES"][0], language, "") as lab:
        lab.sources = [LIBRARY_LOCKS[language]]
        lab.network_error += "|Lock(Acquiring|Releasing)Exception"
        with pytest.raises(Violation, match=message):
            lab.sweep("redis", "delay")


def test_a_login_gets_a_redis_lock_only_if_there_is_nothing_safer():
    recipe = "app_refresh_logs_out"
    login = {"recipe": recipe, f"{recipe}.renewed": "provider_token", f"{recipe}.runs": "backend"}
    stack = {"stack_framework": "other", "stack_database": "none", "stack_redis": "yes"}
    stack |= {"can_add_table": "no", "single_server": "no"}
    assert not next_questions(login | stack)
    assert recommend(login | stack).fix.variant == "refresh"
    assert recommend(login | stack | {"stack_database": "mysql"}).pattern == "locked_refresh"
    assert recommend(stack | {"recipe": "oauth_refresh_race"}).pattern != "redis_lock"
