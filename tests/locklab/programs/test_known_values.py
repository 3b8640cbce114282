"""A program is started again only if no earlier run explains its values or deadlines."""

import itertools

import pytest

from locklab import explore, replay, serializable
from locklab.engine.program import Program
from locklab.engine.replay import executing
from locklab.engine.search import deadline_discovery
from locklab.programs.determinism import clock
from locklab.programs.determinism.random_values import CLOCK, Difference
from locklab.programs.known_values import KnownValues

NOW, LATER = b"1767225600.000123", b"1767225607.000456"


def predict(value, command=b"SET", reply=b"+OK\r\n", has_virtual_clock=True):
    known = KnownValues()
    known.record_clock_readings(((b"SET", NOW),), [Difference(CLOCK, NOW, NOW[:-1])])
    return known.predict_differences(
        ((command, value),), {value}, [None, reply], has_virtual_clock=has_virtual_clock
    )


def test_a_clock_reading_is_recognized_where_there_was_one_before():
    assert predict(LATER) == [Difference(CLOCK, LATER, LATER)]


def test_a_date_and_a_value_from_a_reply_stay_as_they_are():
    assert predict(b"2026-01-01 00:00:07") == []
    assert predict(LATER, reply=b"+%s\r\n" % LATER) == []


@pytest.mark.parametrize(
    ("value", "context"),
    [
        (b"9f86d081884c7d65", {}),
        (LATER, {"command": b"GET"}),
        (LATER, {"reply": b"+2026-01-01 00:00:07.000456\r\n"}),
        (b"1767225607.000000", {}),
        (LATER, {"has_virtual_clock": False}),
        (b"2026-01-01 00:00:07", {"has_virtual_clock": False}),
    ],
)
def test_any_other_value_needs_a_second_run(value, context):
    assert predict(value, **context) is None


@pytest.mark.needs("php", "virtual-time")
def test_a_lost_update_with_timestamps_takes_one_run_per_path(php):
    worker = php("""
        $n = (int) $redis->get('n');
        $redis->mset(['n' => $n + 1, 'at' => (new DateTime())->format('Y-m-d H:i:s.u')]);
    """)
    result = explore(worker, check=serializable, first=True)
    # Each worker runs first, runs second, is checked for determinism and confirms the race.
    # The other runs show that a millisecond between the workers changes nothing.
    assert (result.verdict, result.program_runs) == ("violated", 10)


@pytest.mark.needs("php", "virtual-time")
def test_a_short_sleep_does_not_start_deadline_discovery(php, monkeypatch):
    monkeypatch.setattr(deadline_discovery, "discover_deadlines", lambda *_: pytest.fail("ran"))
    worker = php("""
        while (!$redis->set('lock', time(), ['nx', 'ex' => 60])) usleep(100_000);
        $redis->set('n', (int) $redis->get('n') + 1);
        $redis->del('lock');
    """)
    result = explore(worker, check=serializable, pauses=0)
    assert (result.verdict, result.time_passed) == ("holds within bounds", True)


@pytest.mark.needs("php", "virtual-time")
def test_a_hash_of_the_time_is_a_token_even_if_two_runs_read_the_same_microsecond(php, monkeypatch):
    monkeypatch.setattr(clock, "_RUN_COUNTER", itertools.chain([1, 1], itertools.count(2)))
    worker = php("$redis->set('id', md5(microtime()));", seed=None)
    assert "SET id token-A-1" in str(replay(worker, "A", workers="A"))


@pytest.mark.needs("php", "virtual-time")
@pytest.mark.parametrize(("limit_s", "matters"), [(5, True), (10**9, False)])
def test_one_run_shows_that_a_program_ignores_all_pauses(php, limit_s, matters):
    worker = php(f"""
        for ($n = 0; $n < 6; $n++) {{
            $redis->incr('n');
            $began = $n < 4 ? time() : $began;
        }}
        if (time() - $began < {limit_s}) $redis->incr('done');
    """)
    with executing(Program(worker, "A", None, None)) as execution:
        assert execution.space.store_states.is_delay_observable("A", True) == matters
    assert matters or worker.process_starts == 3  # two usual runs, and the paused one


@pytest.mark.needs("php")
def test_kept_recordings_spare_a_repeated_search_its_runs_but_not_a_new_branch(php):
    worker = php("$redis->set('n', (int) $redis->get('n') + 1);")
    worker.keeps_recordings = True
    assert explore(worker, workers="A", check=lambda lab: None).program_runs
    assert explore(worker, workers="A", check=lambda lab: None).program_runs == 0
    result = explore(
        worker,
        workers="A",
        setup=lambda lab: lab.redis.set("n", 5),
        check=lambda lab: f"n is {lab.redis.get('n')}",
    )
    assert result.counterexample.reason == "n is 6"
