"""`correct-lock` and the reports on locks, with real PHP libraries."""

import sys
import time

import pytest

from locklab import correct_lock, explore, process, replay, serializable_outcome
from locklab.__main__ import main
from locklab.command.report.content import Failure
from locklab.command.report.diagnosis import diagnose
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import sqlite

WORK = "$work = fn () => $redis->set('n', $redis->get('n') + 1);"
LARAVEL = rf"""{WORK}
require 'Illuminate/autoload.php';
$app = Illuminate\Container\Container::getInstance();
$server = ['host' => getenv('REDIS_HOST'), 'port' => getenv('REDIS_PORT'), 'read_timeout' => 2];
$manager = new Illuminate\Redis\RedisManager($app, 'phpredis', ['default' => $server]);
$cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($manager));
$app->instance(Illuminate\Contracts\Cache\Repository::class, $cache);
"""
SYMFONY = rf"""{WORK}
require 'Symfony/Component/Lock/autoload.php';
$store = new Symfony\Component\Lock\Store\RedisStore($redis);
$lock = (new Symfony\Component\Lock\LockFactory($store))->createLock('k', 60);
$lock->acquire() or exit;
"""
RENEWING = "sleep(40); $lock->refresh(); sleep(40); $work(); $lock->release();"
needs_libraries = pytest.mark.needs("current-php", "virtual-time")


@needs_libraries
def test_symfony_may_give_up_an_acquisition_that_took_too_long(current_php_on_path, php):
    schedule = "A A t t B B A A A"
    trace = replay(php(SYMFONY + RENEWING), schedule, check=correct_lock, deadline=90_000)
    assert trace.complete and not (trace.broken or trace.doubt), trace


@needs_libraries
def test_a_swallowed_timeout_is_named(current_php_on_path, php):
    code = "try { $cache->lock('k', 60)->get() or exit; } catch (RedisException) {} $work();"
    worker = php(LARAVEL + code)
    result = explore(worker, check=correct_lock, first=True)
    assert "timed out" in result.counterexample.reason
    failure = Failure.of(result.counterexample.trace, dict.fromkeys("AB", worker))
    assert "If get() or block() throws" in failure.diagnosis.lock


@pytest.mark.needs("virtual-time")
def test_redis_pys_random_backoff_is_not_nondeterminism():
    code = """import os, redis
client = redis.Redis(os.environ["REDIS_HOST"], int(os.environ["REDIS_PORT"]))
client.incr("n")
"""
    worker = process([sys.executable, "-c", code])
    result = explore(worker, check=lambda lab: None, workers="A", faults="~", pauses=0)
    assert result.verdict is Verdict.HOLDS and result.time_passed, result


@pytest.mark.needs("php", "virtual-time")
def test_work_that_outlasts_the_ttl_never_passes_and_is_named(php):
    worker = php("""$redis->set('k', $name, ['nx', 'ex' => 60]) or exit;
        $n = $redis->get('n'); sleep(90); $redis->set('n', $n + 1); $redis->del('k');""")
    without_pauses = explore(worker, check=serializable_outcome, pauses=0)
    assert without_pauses.cause.reason is Reason.LEASE_OUTLASTED
    found = diagnose(explore(worker, check=serializable_outcome, first=True).counterexample.trace)
    assert found.anomaly == "expired lease" and "expires without any stall" in found.lock


@pytest.mark.needs("php", "virtual-time")
def test_the_command_shows_an_acquisition_that_is_not_atomic(php, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr("locklab.command.explore.LOCK_REVIEW_MIN_S", 200)
    lock = "$redis->exists('k') and exit; $redis->setex('k', 9, $name);"
    php(f"{WORK} {lock} $work(); $redis->del('k');")
    assert main(["explore", f"php {tmp_path / 'worker.php'}", "--first"]) == 1
    second_line = capsys.readouterr().out.splitlines()[1]
    assert second_line.startswith("Mistake in the lock: the acquisition is not atomic")


@pytest.mark.needs("php", "virtual-time")
def test_a_path_without_the_release_is_undecided_and_shown_with_its_source(php, tmp_path, capsys):
    php("""$redis->set('k', $name, ['nx', 'ex' => 9]) or exit;
        $redis->exists('n') and exit;
        $redis->set('n', 1); $redis->del('k');""")
    options = ["--check=correct-lock", "--accept=plain-release:k", "--pauses=0"]
    command = ["explore", f"php {tmp_path / 'worker.php'}", *options]
    assert main(command) == 2
    report = " ".join(capsys.readouterr().out.split())
    assert report.count("can keep every worker out") == 1 and "exists('n') and exit" in report
    assert "add --accept kept-lock:k." in report
    assert main([*command, "--accept", "kept-lock:k"]) == 0


@pytest.mark.needs("php", "virtual-time")
def test_a_mistake_is_reported_while_the_other_worker_sleeps(php):
    code = "$redis->set('k', $name, ['nx', 'ex' => 9]) or exit; sleep(1); $redis->del('k');"
    result = explore(php(code), check=correct_lock, first=True)
    assert "DEL released k" in result.counterexample.reason


@pytest.mark.needs("php", "virtual-time")
def test_a_key_that_contains_the_minute_is_found_without_pauses(php):
    code = """
        $redis->set($key = 'k:' . date('YmdHi'), $name, ['nx', 'ex' => 600]) or exit;
        $work();
        $script = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1])';
        $redis->eval($script, [$key, $name], 1);"""
    result = explore(php(WORK + code), check=correct_lock, pauses=0, first=True)
    assert "Build the key only from" in diagnose(result.counterexample.trace).lock


def count(me):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def test_a_lease_in_a_column_is_named():
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE t (locked_until INT)", "INSERT INTO t VALUES (0)")

    def worker(me):
        now = int(time.time())
        claim = "UPDATE t SET locked_until = ? WHERE locked_until < ?"
        if not me.shared.db.execute(claim, now + 300, now).rowcount:
            return "busy"
        count(me)

    trace = explore(worker, setup=setup, check=serializable_outcome).counterexample.trace
    assert 'lease on "t.locked_until" expired' in diagnose(trace).explanation


def test_the_time_until_a_seeded_deadline_is_not_called_a_stall():
    def setup(lab):
        lab.redis.set("auction", "open", ex=259_200)

    trace = replay(count, "A t B B A", setup=setup, check=serializable_outcome)
    assert "the deadline in auction passes" in diagnose(trace).pause.describe(None)


def test_a_dropped_unique_job_is_named():
    def setup(lab):
        lab.redis.mset({"laravel_unique_job:Menu": "owner", "title": "old"})

    def request(me):
        me.redis.set("title", "new")
        if me.redis.set("laravel_unique_job:Menu", me.token(), nx=True):
            me.redis.rpush("pending", "Menu")

    def job(me):
        me.redis.set("menu", me.redis.get("title"))
        me.redis.delete("laravel_unique_job:Menu")

    trace = replay({"A": request, "B": job}, "B A A B B", setup=setup, check=serializable_outcome)
    assert "ShouldBeUniqueUntilProcessing with $uniqueFor" in diagnose(trace).lock
