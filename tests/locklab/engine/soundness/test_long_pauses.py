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


@pytest.mark.repeat
@pytest.mark.parametrize(("reads", "options"), [(80, {"first": True}), (28, {"moves_max": 100})])
def test_constant_reads_do_not_use_up_the_limits(reads, options):
    assert explore_nested_leases(reads, **options).cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE


def test_a_probe_that_runs_out_of_time_gives_up(monkeypatch):
    monkeypatch.setattr(long_pauses, "search", time_limit.within(0)(long_pauses.search))
    result = explore_nested_leases(0)
    assert (result.verdict, result.stop.reason) == ("gave up", StopReason.TIME_LIMIT)


def test_a_probe_that_is_too_large_still_tries_one_long_pause(monkeypatch):
    monkeypatch.setattr(
        long_pauses, "search", lambda *_, **__: long_pauses.ProbeResult(complete=False)
    )
    assert explore_nested_leases(0).cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE
