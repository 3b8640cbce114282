"""Schedules with few context switches come first, and reports claim only what was checked."""

import json
import subprocess
import sys

import pytest

from locklab import explore, mutual_exclusion, replay, serializable
from locklab.engine.model.verdict import Coverage


def late_race(me):
    for number in range(20):
        me.redis.get(f"setting:{number}")
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def leased(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.get("setting")


def test_a_race_after_many_constant_reads_is_found_but_not_called_shortest():
    result = explore(late_race, check=serializable, first=True, moves_max=20)
    assert (result.verdict, result.states, result.exact) == ("violated", 0, False)
    assert "Shortest" not in str(result)
    assert replay(late_race, result.counterexample.schedule, check=serializable).broken


def test_a_lease_expires_at_the_switch_only_if_pauses_are_allowed():
    result = explore(leased, check=mutual_exclusion, first=True)
    assert (str(result.counterexample.schedule), result.states) == ("A t B", 0)
    assert not explore(leased, check=mutual_exclusion, first=True, pauses=0).counterexample


@pytest.mark.parametrize(("order", "is_early"), [("ABAB", True), ("ABABAB", False)])
def test_more_than_two_preemptions_are_left_to_the_exhaustive_search(order, is_early):
    result = explore(
        lambda me: [me.redis.append("log", me.name) for _ in order[::2]],
        check=lambda lab: "alternated" if lab.redis.get("log") == order else None,
        first=True,
    )
    assert str(result.counterexample.schedule) == " ".join(order)
    assert result.counterexample.shortest != is_early


@pytest.mark.slow(portable=True)
def test_a_search_that_gives_up_reports_only_complete_rounds():
    def worker(me):
        for _ in range(6):
            me.redis.append("log", me.name)

    result = explore(worker, check=lambda lab: None, first=True, pauses=0, states_max=250)
    assert (result.verdict, result.coverage) == ("gave up", Coverage(1))
    assert "no violation with up to 1 preemptive context switch" in str(result)
    assert explore(worker, check=lambda lab: None, first=True, moves_max=5).coverage is None


@pytest.mark.repeat
@pytest.mark.needs("php")
def test_a_long_program_needs_few_runs_and_all_are_counted(tmp_path):
    (tmp_path / "job.php").write_text(r"""<?php
        file_put_contents('starts.log', '.', FILE_APPEND);
        $redis = fsockopen(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
        $send = function (...$words) use ($redis) {
            $parts = array_map(fn($word) => '$' . strlen($word) . "\r\n$word\r\n", $words);
            fwrite($redis, '*' . count($words) . "\r\n" . implode($parts));
            microtime();
            return trim(fgets($redis));
        };
        for ($n = 0; $n < 38; $n++) $send($n % 2 ? 'EXISTS' : 'INCR', "key:$n");
        if ($send('EXISTS', 'paid') == ':0') $send('INCR', 'paid');
    """)
    command = [sys.executable, "-m", "locklab", "explore", "php job.php", "--first", "--json"]
    result = json.loads(subprocess.run(command, cwd=tmp_path, capture_output=True).stdout)
    assert (result["verdict"], result["shortest"]) == ("violated", False)
    assert len((tmp_path / "starts.log").read_text()) <= result["program_runs"] <= 30
