"""Neither start-up reads nor a slow machine hide a race from the probe for longer pauses."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.verdict import Reason, StopReason
from locklab.engine.runtime import time_limit
from locklab.engine.soundness import long_pauses


def explore_nested_leases(reads, **options):
    def worker(me):
        for index in range(reads):
            me.redis.get(f"config:{index}")
        if me.redis.set("lock", 1, nx=True, ex=60) and me.redis.set("lock2", 1, nx=True, ex=5):
            me.redis.set("n", int(me.redis.get("n") or 0) + 5)
            me.redis.delete("lock2", "lock")
            return "done"
        return "busy"

    return explore(worker, check=serializable_outcome, pauses=1, **options)


@pytest.mark.slow
@pytest.mark.parametrize(("reads", "options"), [(80, {"first": True}), (28, {"moves_max": 100})])
def test_constant_reads_do_not_use_up_the_limits(reads, options):
    assert explore_nested_leases(reads, **options).cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE


def test_a_probe_that_runs_out_of_time_gives_up(monkeypatch):
    monkeypatch.setattr(long_pauses, "search", time_limit.within(0)(long_pauses.search))
    result = explore_nested_leases(0)
    assert (result.verdict, result.stop.reason) == ("gave up", StopReason.TIME_LIMIT)


@pytest.mark.parametrize("symmetry", [False, True])
def test_a_probe_that_is_too_large_still_tries_one_long_pause(monkeypatch, symmetry):
    monkeypatch.setattr(
        long_pauses, "search", lambda *_, **__: long_pauses.ProbeResult(complete=False)
    )
    result = explore_nested_leases(0, symmetry=symmetry)
    assert result.cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE


@pytest.fixture
def probes(monkeypatch):
    """The state space and the state limit of each probe."""
    search, calls = long_pauses.search, []

    def recorded(space, pauses, is_violation, states_max, *arguments, **options):
        calls.append((space, states_max))
        return search(space, pauses, is_violation, states_max, *arguments, **options)

    monkeypatch.setattr(long_pauses, "search", recorded)
    return calls


def test_the_probe_may_visit_a_quarter_more_states_than_the_search(monkeypatch, probes):
    monkeypatch.setattr(long_pauses, "_MIN_STATES", 0)
    result = explore_nested_leases(0)
    assert probes[-1][1] == result.states * 5 // 4


@pytest.mark.parametrize(("symmetry", "first_workers"), [(False, {"A", "B"}), (True, {"A"})])
def test_the_probe_uses_symmetry_only_on_request(probes, symmetry, first_workers):
    result = explore_nested_leases(0, symmetry=symmetry)
    assert result.cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE
    space = probes[-1][0]
    assert {
        move.worker for move, _ in space.successors(space.start) if not move.kind
    } == first_workers
