"""Reports and assertion failures, including the line that replays a counterexample."""

import itertools
import re

import pytest

import labkit
from lockcourse import bugs as faults
from locklab import assert_holds, explore, mutual_exclusion, no_lost_update, replay, simulate
from locklab.engine.runtime import time_limit
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.programs import anything, lease, look_then_take, without_lock


def line_that_shows_it_again(text):
    return re.search(r"^(replay|simulate)\(.*\)$", text, re.MULTILINE)[0]


MAPPING = {"A": without_lock, "C": lease}

VIOLATED = [
    (look_then_take, {"check": mutual_exclusion}),
    (lease, {"check": mutual_exclusion, "workers": "ABC"}),
    (without_lock, {"check": money_is_right, "setup": account, "workers": "AC"}),
    (without_lock, {"check": [no_lost_update.on("bal*"), money_is_right], "setup": account}),
    (lease, {"check": labkit.freed_after_crash.on("work"), "faults": "!?~"}),
]


@pytest.mark.slow
@pytest.mark.parametrize("worker, arguments", VIOLATED)
def test_a_failure_shows_the_schedule_trace_and_a_working_replay_line(worker, arguments):
    with pytest.raises(AssertionError) as caught:
        assert_holds(worker, **arguments)
    text = str(caught.value)
    found = explore(worker, **arguments)
    assert f"FAILED: {found.counterexample.reason}" in text
    assert f"Shortest failing schedule: {found.counterexample.schedule}" in text
    assert str(found.counterexample.trace) in text
    again = eval(line_that_shows_it_again(text), {**vars(labkit), **globals(), "replay": replay})
    assert again == found.counterexample.trace


def test_the_replay_line_supports_a_mapping_of_workers():
    found = explore({"A": without_lock, "C": look_then_take}, check=no_lost_update, setup=account)
    assert found.verdict == "holds within bounds"
    trace = replay({**MAPPING}, "C A", setup=account, partial=True)
    assert (
        trace.call == 'replay({"A": without_lock, "C": lease}, "C A", setup=account, partial=True)'
    )
    assert eval(trace.call) == trace


def leased(ttl_ms):
    def worker(me):
        if me.redis.set("lock", me.name, nx=True, px=ttl_ms):
            with me.critical_section():
                me.redis.incr("work")

    return worker


def test_the_replay_line_uses_the_callers_names():
    short, late = leased(100), faults.named("late-delete")
    found = explore(short, check=mutual_exclusion).counterexample.trace
    assert found.call == 'replay(short, "A t B", check=mutual_exclusion)'
    assert eval(found.call) == found
    found = late.explore(late.buggy).counterexample.trace
    assert found.call == 'replay(late.buggy, "A A t B A", check=late.check)'
    assert eval(found.call) == found


def test_the_replay_line_has_placeholders_for_unnamed_arguments():
    found = explore(leased(100), check=lambda lab: "no").counterexample.trace
    assert found.call == (
        'replay(leased(...), "A A B", check=...)  # replace ... with your arguments'
    )


def test_assert_holds_returns_the_exploration():
    found = assert_holds(lease, check=mutual_exclusion, pauses=0)
    assert found.verdict == "holds within bounds"


@pytest.mark.parametrize("bound", [{"moves_max": 2}, {"states_max": 3}, {"seconds_max": 0}])
def test_giving_up_is_not_passing(bound):
    with pytest.raises(AssertionError, match="gave up"):
        assert_holds(lease, check=mutual_exclusion, pauses=0, **bound)


@pytest.mark.slow
def test_the_time_limit_can_interrupt_any_phase(monkeypatch):
    """Each clock read takes a second here, so each limit is reached at a different point."""
    ends = []
    for seconds in range(30):
        monkeypatch.setattr(time_limit, "_clock", itertools.count().__next__)
        found = explore(without_lock, check=no_lost_update, setup=account, seconds_max=seconds)
        confirmed = found.counterexample and found.counterexample.confirmed
        ends.append((found.verdict, bool(found.stopped), confirmed))
    assert (ends[0], ends[-1]) == (("gave up", True, None), ("violated", False, True))
    assert ("violated", False) in {(verdict, confirmed) for verdict, _, confirmed in ends}


def test_pauses_are_not_missing_if_nothing_can_expire():
    assert "Not tried: lost replies" in str(explore(lambda me: me.redis.incr("n"), check=anything))


def test_doing_nothing_is_not_passing():
    def never(me):
        raise RuntimeError("no")

    with pytest.raises(AssertionError, match="failed in every schedule"):
        assert_holds(never, check=mutual_exclusion)


@pytest.mark.slow
def test_a_passing_report_lists_what_was_and_was_not_tried():
    found = explore(lease, check=mutual_exclusion, workers="AB", pauses=0)
    assert str(found).splitlines() == [
        "PASSED: the invariant holds within bounds.",
        "Invariant: At most one worker is in the critical section.",
        "Result: no failing schedule among 6 (2 workers, no pauses, no injected failures).",
        "Not tried: pauses, lost replies, lost requests, crashes, failover, a third worker.",
    ]
    tried = str(explore(lease, check=anything, workers="ABC", pauses=2, faults={"?": 2, "!": 1}))
    assert "(3 workers, 2 pauses, 2 lost replies, 1 crash)" in tried
    assert "Not tried: longer pauses, a third pause, lost requests, failover, a fourth" in tried


@pytest.mark.parametrize(("worker", "pauses"), [(look_then_take, "no pauses"), (lease, "1 pause")])
def test_a_failing_and_a_passing_report_agree_about_pauses(worker, pauses):
    failed, passed = (explore(worker, check=check) for check in (mutual_exclusion, anything))
    assert failed.counterexample and not passed.counterexample
    for result in failed, passed:
        assert f"(2 workers, {pauses}, no injected failures)" in result.summary


def test_a_check_is_described_by_its_docstring_or_name():
    def undocumented(lab):
        return None

    def documented(lab):
        """The balance is right.

        This is more than a reader needs.
        """

    trace = replay(lease, "A", check=[documented, undocumented], partial=True)
    assert trace.rule == "The balance is right; undocumented"


def test_schedule_counts_are_not_presented_as_probabilities():
    found = explore(without_lock, check=money_is_right, setup=account, pauses=0)
    assert "violated in 4 of 6 schedules" in str(found)
    assert "Schedule counts are not probabilities" in str(found)
    assert "%" not in str(found)


def test_work_is_counted_by_completed_critical_sections():
    """A worker that finds the lock busy returns without having done any work."""

    def refused(me):
        if me.redis.set("lock", me.name, nx=True) and me.redis.get("never"):
            with me.critical_section():
                pass
        return "busy"

    found = explore(refused, check=anything, pauses=0)
    assert (found.schedules, found.worked) == (4, 4)  # without critical sections, returning counts
    found = explore(lease, check=anything, pauses=0, faults="!")
    assert 0 < found.worked < found.schedules


def test_exceptions_are_counted_per_schedule_and_sorted():
    def raises(me):
        me.redis.get("k")
        raise ValueError("same")

    def raises_its_name(me):
        me.redis.get("k")
        raise ValueError(me.name)

    assert dict(explore(raises, check=anything).raised) == {"ValueError: same": 2}
    found = explore(raises_its_name, check=anything, workers="ABC")
    assert list(found.raised.items()) == [(f"ValueError: {letter}", 6) for letter in "ABC"]


# -- simulate() ------------------------------------------------------------------------------------


def works(me):
    if not me.redis.set("lock", me.name, nx=True, px=100):
        return "busy"
    with me.critical_section():
        me.work(0.05)
        me.redis.incr("work")
    me.redis.delete("lock")
    return "done"


def moves_and_times(trace):
    return " ".join(f"{step.move}@{step.at_ms}" for step in trace.steps)


def test_simulate_runs_ready_workers_in_order_before_advancing_time():
    trace = simulate(works, workers="CAB")
    assert moves_and_times(trace) == "C@0 A@0 B@0 t@50 C@50 C@50"
    assert moves_and_times(simulate(works, workers="ABC")) == "A@0 B@0 C@0 t@50 A@50 A@50"


def test_a_simulation_without_a_pause_can_be_replayed():
    trace = simulate(works)
    assert trace.complete
    assert replay(works, trace.schedule).steps == trace.steps


def test_a_pause_stalls_one_worker_at_the_given_step():
    trace = simulate(works, pause=("A", 2, 0.2), check=mutual_exclusion)
    assert moves_and_times(trace) == "A@0 B@0 t@50 A@50 t@101 t@250 A@250"
    # The other workers and the clock keep running during the pause.
    assert simulate(works, pause=("A", 1, 0.06)).steps[-1].at_ms == 60


def test_a_pause_past_the_ttl_violates_mutual_exclusion():
    def retries(me):
        for _ in range(3):
            if lease(me) == "done":
                return "done"
            me.sleep(0.06)

    calm = simulate(retries, check=mutual_exclusion)
    assert calm.broken is None
    paused = simulate(retries, pause=("A", 1, 0.2), check=mutual_exclusion)
    assert paused.broken == "A and B are both in the critical section"
    short = simulate(retries, pause=("A", 1, 0.05), check=mutual_exclusion)
    assert short.broken is None


def test_the_replay_line_of_a_paused_simulation_calls_simulate():
    trace = simulate(works, pause=("A", 1, 0.06))
    assert trace.call == "simulate(works, pause=('A', 1, 0.06))"
    assert eval(trace.call) == trace


def test_a_pause_needs_a_worker_that_exists():
    with pytest.raises(labkit.LabkitError, match="there is no worker Q"):
        simulate(works, pause=("Q", 1, 1))


def test_simulate_accepts_a_custom_strategy():
    def backwards(execution):
        ready = [move for move in execution.enabled() if move.kind in ("", "t")]
        return max(ready, key=str, default=None) if ready else None

    trace = simulate(without_lock, strategy=backwards, setup=account)
    assert str(trace.schedule) == "B B A A"
    assert trace.call == "simulate(without_lock, setup=account, strategy=backwards)"
