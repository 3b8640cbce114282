"""Schedules with few context switches come first, and reports claim only what was checked."""

import json
import subprocess
import sys
from contextlib import closing
from functools import reduce
from types import SimpleNamespace

import pytest

from locklab import explore, mutual_exclusion, replay, serializable
from locklab.engine.model.schedule import Schedule
from locklab.engine.model.verdict import Coverage
from locklab.engine.program import Program
from locklab.engine.search.context_bounding import ContextBoundedSearch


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


def count_steps(ttl=None, **options):
    """Run all rounds on workers that have 11 local states each, and so 121 states together."""

    def worker(me):
        for number in range(10):
            me.redis.set(me.name, number, ex=ttl)

    program = Program(worker, "AB", None, None)
    with program.virtual(), closing(program.space(budget={"t": 1})) as space:
        search = ContextBoundedSearch(space, lambda state, origin: None, 1, 200, **options)
        return len(list(search.steps())), search.coverage


def test_a_round_does_not_visit_a_state_again_with_more_switches():
    assert count_steps() == (1044, Coverage(2))


def test_two_preemptions_are_repeated_only_if_they_can_include_a_pause():
    assert count_steps(needs_pause=True) == (564, Coverage(2))
    assert count_steps(ttl=1, needs_pause=True) == (1722, Coverage(2, 2))


def test_the_coverage_claims_only_the_pauses_at_a_switch():
    assert "(up to 2 with a pause at such a switch, no pauses elsewhere," in str(Coverage(2, 2))


def test_after_a_change_of_bounds_monitors_see_only_the_passage_of_time_again():
    seen = []
    monitor = SimpleNamespace(start=0, observe=lambda _, step: (seen.append(str(step.move)), None))
    program = Program(leased, "AB", None, None)
    with program.virtual(), closing(program.space(monitor, budget={"t": 1})) as space:
        for long in (True, False):
            space.allow_pauses(1, long=long)
            reduce(space.after, Schedule.parse("A t"), space.start)
    assert seen[1:] == ["A", "t", "t"]


@pytest.mark.slow
def test_a_search_that_gives_up_reports_only_complete_rounds():
    def worker(me):
        for _ in range(6):
            me.redis.append("log", me.name)

    result = explore(worker, check=lambda lab: None, first=True, pauses=0, states_max=250)
    assert (result.verdict, result.coverage) == ("gave up", Coverage(1))
    assert "no violation with up to 1 preemptive context switch" in str(result)
    assert explore(worker, check=lambda lab: None, first=True, moves_max=5).coverage is None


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
