"""Pitfalls of redis-py's lock: each can be reproduced, and correct usage avoids them."""

import pytest

from lockcourse.bugs.redis_py import TRAPS, traps
from locklab import explore

pytestmark = pytest.mark.slow(portable=True)

BY_CALL = {trap.call: trap for trap in TRAPS}
#: Traps whose schedule is not the shortest complete one, with the reason.
STOPS_EARLIER = {
    'lock("x").acquire()': "no rule is broken: it asks for ever",
    "os.fork() inside the section": "three workers, two of them parents",
    "the reply to acquire is lost": "the search lets B end first, since a `t` beside it is a pause",
}


@pytest.mark.parametrize("call", BY_CALL)
def test_each_pitfall_is_reproduced_and_has_a_fix(call):
    trap = BY_CALL[call]
    assert trap.check is None or trap.trace.broken
    assert trap.outcome
    assert trap.fix


@pytest.mark.parametrize("call", sorted(BY_CALL.keys() - STOPS_EARLIER.keys()))
def test_each_schedule_is_the_shortest_counterexample(call):
    trap = BY_CALL[call]
    faults = "!" if "!" in trap.schedule else ""
    pauses = trap.schedule.count("t")
    found = explore(
        trap.worker, check=trap.check, pauses=pauses, faults=faults, workers=trap.workers
    )
    assert str(found.counterexample.schedule) == trap.schedule


def test_acquire_without_a_timeout_retries_forever():
    trap = BY_CALL['lock("x").acquire()']
    assert trap.outcome == "B has tried 4 times, and B sleeps for 100 ms"
    found = explore(trap.worker, check=lambda lab: None, faults="!", pauses=0, moves_max=200)
    assert found.cut > 0  # some schedules never terminate


def test_correct_usage_avoids_the_pitfalls():
    """The lock is correct with a TTL, a blocking timeout and a new object for each attempt."""
    from lockcourse.bugs.redis_py import locked
    from locklab.engine.invariants.builtin import freed_after_crash, only_the_owner_releases

    careful = locked(timeout=10, blocking_timeout=0.25)
    for rule in freed_after_crash.on("lock"), only_the_owner_releases.on("lock"):
        found = explore(careful, check=rule, pauses=1, faults="!")
        assert found.verdict == "holds within bounds"
        assert found.worked


def test_the_table_has_a_complete_row_for_each_pitfall():
    shown = traps()
    assert len(shown.lines) == 9
    assert all(all(line) for line in shown.lines)
    assert "    schedule       A A!" in str(shown)
    assert "<td" in shown._repr_html_()
