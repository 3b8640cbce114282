"""`correct-lock` on programs that wait for a lock whose TTL is five minutes."""

import shlex
import sys

import pytest

from locklab.__main__ import main
from locklab.programs.determinism.random_values import ValueMap

PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$work = fn () => $redis->set('n', $redis->get('n') + 1);
"""
SYMFONY = r"""require 'Symfony/Component/Lock/autoload.php';
$store = new Symfony\Component\Lock\Store\RedisStore($redis);
$lock = (new Symfony\Component\Lock\LockFactory($store))->createLock('k', 300);
$lock->acquire(true); $work(); $lock->release();
"""
SYMFONY_GOES_ON = SYMFONY.replace(
    "$lock->acquire(true);",
    "for ($end = time() + 280; !$lock->acquire() && time() < $end;) usleep(100_000);",
)
LARAVEL_GOES_ON = r"""require 'Illuminate/autoload.php';
$connection = new Illuminate\Redis\Connections\PhpRedisConnection($redis);
$lock = new Illuminate\Cache\PhpRedisLock($connection, 'k', 300);
try { $lock->block(120); } catch (Exception) {}
$work(); $lock->release();
"""
SPINS = "while (!$redis->set('k', uniqid(), ['nx', 'ex' => 300])); $work(); $redis->del('k');"
REDIS_PY = """import os, redis
client = redis.Redis.from_url(os.environ["REDIS_URL"])
with client.lock("k", timeout=300):
    client.incr("n")
"""
needs_libraries = pytest.mark.needs("current-php", "virtual-time")


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits.MAX_ATTEMPTS", 50)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits._TO_THE_END_MAX", 200)

    def run(source, *options):
        (tmp_path / "job").write_text(source)
        command = shlex.join(["php" if source.startswith(PHP) else sys.executable, "job"])
        main(["explore", command, "--check", "correct-lock", "--pauses", "0", *options])
        return capsys.readouterr().out

    return run


@needs_libraries
@pytest.mark.parametrize("source", [PHP + SYMFONY, REDIS_PY], ids=["Symfony", "redis-py"])
def test_a_librarys_unlimited_wait_is_undecided_until_it_is_accepted(check, source):
    report = " ".join(check(source).split())
    assert report.startswith("UNDECIDED") and "add --accept long-wait:k." in report
    assert check(source, "--accept", "long-wait:k").startswith("PASSED")


@needs_libraries
@pytest.mark.parametrize("code", [LARAVEL_GOES_ON, SYMFONY_GOES_ON], ids=["Laravel", "Symfony"])
def test_a_limit_that_only_oversleeping_reaches_can_be_replayed(check, code, capsys):
    command = next(line for line in check(PHP + code).splitlines() if "--replay" in line)
    options = shlex.split(command[command.index("--deadline") :])
    assert main(["explore", "php job", "--check", "correct-lock", *options]) == 1
    assert "FAILED" in capsys.readouterr().out


@needs_libraries
def test_a_waiter_that_never_sleeps_hides_no_mistake(check):
    assert "DEL released k" in check(PHP + SPINS)


@needs_libraries
def test_symfony_may_take_over_in_the_last_millisecond_of_a_lease(check):
    code = SYMFONY.replace("$lock->acquire(true);", "while (!$lock->acquire()) sleep(100);")
    assert "PASSED" in check(PHP + code)


def test_the_timestamps_of_polls_need_no_second_run_until_one_varies():
    values = ValueMap({}, "A", 4242)
    times = [b"%d.0973" % (1_767_225_600 + second) for second in range(40)]
    suspects = [values.possibly_random(((each,),)) for each in times]
    assert suspects[0] and not suspects[-1]
    values.bind(times[0], b"1767225600.0974")
    assert values.possibly_random(((times[-1],),))
