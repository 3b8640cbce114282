"""`correct_lock` decides long waits, and still checks what a waiter does on giving up."""

import math
import time

import pytest

from locklab import correct_lock, explore, replay
from locklab.engine.invariants.locks.search import LockSearch
from locklab.engine.model.verdict import Reason, Verdict
from locklab.engine.search.waiters import SKIPPED_PAUSES

pytestmark = pytest.mark.slow

RELEASE = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0'
ENDLESS = "long-wait:k"


def waiter(sleep=0.1, attempts=math.inf, seconds=math.inf, work_s=0, goes_on=False, script=RELEASE):
    def worker(me):
        token, left = me.token(), attempts
        end = seconds < math.inf and time.time() + seconds
        while not me.redis.set("k", token, nx=True, ex=300):
            left -= 1
            if not left or (end and time.time() > end):
                if goes_on:
                    break
                return "busy"
            if sleep:
                time.sleep(sleep)
        n = int(me.redis.get("n") or 0)
        if work_s:
            time.sleep(work_s)
        me.redis.set("n", n + 1)
        me.redis.execute_command("EVAL", script, 1, "k", token)  # `eval` prevents state merging

    return worker


@pytest.fixture
def few_attempts(monkeypatch):
    monkeypatch.setattr("locklab.engine.invariants.locks.waits.MAX_ATTEMPTS", 50)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits._TO_THE_END_MAX", 200)


@pytest.fixture
def searches(monkeypatch):
    started = []

    def start(*arguments):
        started.append(LockSearch(*arguments))
        return started[-1]

    monkeypatch.setattr("locklab.engine.stages.LockSearch", start)
    return started


def warnings_of_pass(worker, **bounds):
    result = explore(worker, check=correct_lock, **bounds)
    assert result.verdict is Verdict.HOLDS, result
    return " ".join(result.blind_spots.warnings)


def assert_fails_and_replays(worker):
    found = explore(worker, check=correct_lock, pauses=0).counterexample
    deadlines = found.trace.added_deadlines
    assert replay(worker, found.schedule, check=correct_lock, deadline=deadlines).broken


def test_an_accepted_unlimited_wait_holds_and_states_its_bounds(few_attempts, searches):
    warnings = warnings_of_pass(waiter(work_s=2), accept=ENDLESS)
    assert "followed for 50 attempts" in warnings and SKIPPED_PAUSES in warnings
    assert searches[0].is_complete and searches[0].waits == {"A": None, "B": None}


def test_polls_do_not_count_towards_the_step_limit(few_attempts):
    warnings_of_pass(waiter(work_s=3), pauses=0, moves_max=30, accept=ENDLESS)


@pytest.mark.parametrize(
    "limit, ms",
    [
        ({"attempts": 31}, 3_000),
        ({"seconds": 120}, 120_000),
    ],
)
def test_the_length_of_a_wait_is_measured(limit, ms, few_attempts, searches):
    warnings_of_pass(waiter(**limit), pauses=0)
    assert searches[0].waits == pytest.approx({"A": ms, "B": ms}, abs=200)


@pytest.mark.parametrize(
    "sleep, limit",
    [
        (0.1, {"attempts": 50}),
        (0.1, {"seconds": 295}),
        (0, {"attempts": 50}),
        (0, {"seconds": 100}),
    ],
)
def test_working_after_giving_up_fails(sleep, limit, few_attempts):
    assert_fails_and_replays(waiter(sleep, goes_on=True, work_s=1, **limit))


def test_a_wait_goes_on_if_that_reaches_the_end_of_the_lease(few_attempts):
    assert_fails_and_replays(waiter(sleep=2, attempts=120, goes_on=True))
    assert "followed for" not in warnings_of_pass(waiter(sleep=2), pauses=0)


def test_otherwise_a_wait_without_a_known_limit_is_undecided(few_attempts):
    result = explore(waiter(sleep=1, attempts=120, goes_on=True), check=correct_lock, pauses=0)
    assert result.cause.reason is Reason.WAIT_UNFINISHED
    assert f"If it never gives up, add accept=[{ENDLESS!r}]" in str(result)


@pytest.mark.parametrize("sleep, attempts", [(0.01, 600), (0.1, 1_100)])
def test_the_usual_counts_are_reached(sleep, attempts):
    """The longer wait is followed only because 3,000 attempts would reach the end of the lease."""
    assert_fails_and_replays(waiter(sleep, attempts, goes_on=True))


@pytest.mark.parametrize("pauses, work_s, reductions", [(0, 2, "off"), (1, 0, "on")])
def test_a_waiter_that_never_sleeps_is_named(pauses, work_s, reductions, few_attempts):
    worker = waiter(sleep=0, work_s=work_s)
    warnings = warnings_of_pass(worker, pauses=pauses, reductions=reductions, accept=ENDLESS)
    assert "never sleeps" in warnings


def test_a_waiter_that_never_sleeps_hides_no_mistake(few_attempts):
    worker = waiter(sleep=0, script='return redis.call("DEL", KEYS[1])')
    assert "released k" in explore(worker, check=correct_lock).counterexample.reason


def test_a_few_quick_retries_are_not_spinning():
    assert "never sleeps" not in warnings_of_pass(waiter(sleep=0, attempts=3), pauses=0)


def test_a_waiter_may_give_up_only_after_a_certain_step_of_the_holder(few_attempts):
    def worker(me):
        token, impatience = me.token(), 0
        while not me.redis.set("k", token, nx=True, ex=300) and impatience < 10:
            time.sleep(0.1)
            impatience += me.redis.get("phase") is not None
        n = int(me.redis.get("n") or 0)
        me.redis.set("phase", "late")
        me.redis.set("n", n + 1)
        me.redis.eval(RELEASE, 1, "k", token)

    assert_fails_and_replays(worker)


def test_a_wait_that_cannot_be_followed_is_undecided(monkeypatch, searches):
    monkeypatch.setattr("locklab.engine.invariants.locks.waits.MAX_ATTEMPTS", 3)
    monkeypatch.setattr("locklab.engine.invariants.locks.waits._TO_THE_END_MAX", 12)
    assert explore(waiter(), check=correct_lock, pauses=0).cause.reason is Reason.WAIT_UNFINISHED
    assert not searches[0].is_complete


def test_a_long_wait_does_not_replay_the_worker_for_each_attempt(few_attempts, searches):
    def worker(me):
        with me.redis.lock("k", timeout=300):
            me.redis.eval('return redis.call("INCR", KEYS[1])', 1, "n")

    warnings_of_pass(worker, pauses=0, accept=ENDLESS)
    tree = searches[0].space.reply_tree
    assert tree.runs < len(tree.nodes) / 2
