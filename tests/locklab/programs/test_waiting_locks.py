"""`correct-lock` on programs that wait for a lock whose TTL is five minutes."""

import shlex

import pytest

from locklab.__main__ import main
from locklab.programs.determinism.random_values import ValueMap

PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$work = fn () => $redis->set('n', $redis->get('n') + 1);
"""
LARAVEL = r"""require 'Illuminate/autoload.php';
$connection = new Illuminate\Redis\Connections\PhpRedisConnection($redis);
$lock = new Illuminate\Cache\PhpRedisLock($connection, 'k', 300);
"""
LARAVEL_WAITS = LARAVEL + "$lock->block(INF); $redis->incr('n'); $lock->release();"
LARAVEL_GOES_ON = (
    LARAVEL
    + """try { $lock->block(120); } catch (Exception) {}
$work(); $lock->release();
"""
)
SPINS = "while (!$redis->set('k', uniqid(), ['nx', 'ex' => 300])); $work(); $redis->del('k');"


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits.MAX_ATTEMPTS", 12)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits._TO_THE_END_MAX", 200)

    def run(code, *options):
        (tmp_path / "job").write_text(PHP + code)
        main(["explore", "php job", "--check", "correct-lock", "--pauses", "0", *options])
        return capsys.readouterr().out

    return run


@pytest.mark.needs("current-php", "virtual-time")
def test_a_librarys_unlimited_wait_is_undecided_until_it_is_accepted(check, current_php_on_path):
    report = " ".join(check(LARAVEL_WAITS).split())
    assert report.startswith("UNDECIDED") and "add --accept long-wait:k." in report
    assert check(LARAVEL_WAITS, "--accept", "long-wait:k").startswith("PASSED")


@pytest.mark.needs("current-php", "virtual-time")
def test_a_limit_that_only_oversleeping_reaches_can_be_replayed(check, current_php_on_path, capsys):
    command = next(line for line in check(LARAVEL_GOES_ON).splitlines() if "--replay" in line)
    options = shlex.split(command[command.index("--deadline") :])
    assert main(["explore", "php job", "--check", "correct-lock", *options]) == 1
    assert "FAILED" in capsys.readouterr().out


@pytest.mark.needs("php", "virtual-time")
def test_a_waiter_that_never_sleeps_hides_no_mistake(check, monkeypatch):
    monkeypatch.setattr("locklab.engine.invariants.locks.waits.MAX_ATTEMPTS", 2)
    assert "DEL released k" in check(SPINS)


def test_the_timestamps_of_polls_need_no_second_run_until_one_varies():
    values = ValueMap({}, "A", 4242)
    times = [b"%d.0973" % (1_767_225_600 + second) for second in range(40)]
    suspects = [values.possibly_random(((each,),)) for each in times]
    assert suspects[0] and not suspects[-1]
    values.bind(times[0], b"1767225600.0974")
    assert values.possibly_random(((times[-1],),))
