"""Where `whole_waits` stalls a holder, and how far it follows the wait, without a full search."""

import contextlib

import pytest

from locklab.engine.model.commands import RAISED
from locklab.engine.model.schedule import Schedule
from locklab.engine.model.timestamps import ORDINARY_STALL_MS
from locklab.engine.search import whole_waits
from locklab.engine.search.state_space import STORE_STATE, StateSpace
from locklab.engine.search.whole_waits import OVERSLEEP_MS, Oversleeping, WholeWaits, find_stalls

#: A stalls after its first command, and after its second.
STALLS = {"A": [1, 2]}


def holder(me):
    me.redis.set("lock", 1)
    me.redis.incr("n")
    me.redis.delete("lock")


def waiter(attempts, sleep_s=1, fails_at=None):
    """`fails_at` is the attempt at which the worker must not find the lock free."""

    def wait(me):
        for attempt in range(1, attempts + 1):
            if not me.redis.exists("lock"):
                assert attempt != fails_at
                return
            me.sleep(sleep_s)

    return wait


@pytest.fixture
def space_of():
    with contextlib.ExitStack() as stack:
        yield lambda a, b: stack.enter_context(contextlib.closing(StateSpace({"A": a, "B": b})))


def waits_in(space, oversleeps=False):
    """Return the waits, and the list that receives the time in ms of each final state."""
    ends_ms = []

    def has_raised(state, _):
        ends_ms.append(space.store_states.now_ms(state[STORE_STATE]))
        return any(each.how == RAISED for each in space.pending(state).values()) or None

    return WholeWaits(space, has_raised, 50, oversleeps), ends_ms


def stalls_in(space):
    """A search has always run before, which shows whether any worker sleeps."""
    state = space.start
    for move in Schedule.parse("A B"):
        state = space.after(state, move)
    return find_stalls(space, 50)


@pytest.mark.parametrize(("attempts", "stalls"), [(1, {}), (2, STALLS)])
def test_a_holder_stalls_only_where_another_worker_retries(space_of, attempts, stalls):
    assert stalls_in(space_of(holder, waiter(attempts))) == stalls


def test_a_holder_does_not_stall_between_two_reads_of_data_that_nobody_writes(space_of):
    def reads(me):
        me.redis.set("lock", 1)
        me.redis.get("price")
        me.redis.get("tax")
        me.redis.delete("lock")

    assert stalls_in(space_of(reads, waiter(2))) == {"A": [1, 3]}


def test_only_the_first_stall_also_ends_just_before_the_last_attempt(space_of):
    waits, _ = waits_in(space_of(holder, waiter(5, fails_at=5)))
    assert str(waits.find_failure(STALLS)).startswith("A B t B t B t B A A")
    assert waits.find_failure({"A": [0, 2]}) is None


@pytest.mark.parametrize(("steps", "is_found"), [(3, False), (4, True)])
def test_early_attempts_are_tried_up_to_the_step_limit(space_of, steps, is_found):
    waits, _ = waits_in(space_of(holder, waiter(9, fails_at=3)))
    assert (waits.find_early_failure(STALLS, steps) is not None) is is_found


@pytest.mark.parametrize(("steps", "is_longer"), [(6, True), (7, False)])
def test_the_length_of_a_wait_is_measured_in_steps(space_of, steps, is_longer):
    waits, _ = waits_in(space_of(holder, waiter(3)))  # A B t B t B t
    assert waits.lasts_beyond(STALLS, steps) is is_longer


@pytest.mark.parametrize(
    ("longest_stall_ms", "minutes"), [(0, 15), (ORDINARY_STALL_MS + 300_000, 20)]
)
def test_a_wait_is_followed_only_while_the_holder_can_stall(space_of, longest_stall_ms, minutes):
    space = space_of(holder, waiter(9, sleep_s=300))
    space.store_states.longest_stall_ms = lambda worker: longest_stall_ms
    waits, _ = waits_in(space)
    steps = 2 + 2 * minutes // 5
    assert waits.lasts_beyond(STALLS, steps - 1) and not waits.lasts_beyond(STALLS, steps)


def test_an_endless_wait_is_followed_only_once(space_of, monkeypatch):
    monkeypatch.setattr(whole_waits, "_SLEEPS_MAX", 5)
    waits, _ = waits_in(space_of(holder, waiter(99)))
    assert waits.lasts_beyond(STALLS, 9) and not waits.endless
    assert not waits.lasts_beyond(STALLS, 99) and waits.endless
    assert not waits.lasts_beyond(STALLS, 2)


def test_an_oversleeping_waiter_skips_only_the_attempts_of_the_first_ten_minutes(space_of):
    exact = space_of(holder, waiter(4, fails_at=4))
    timing = Oversleeping(exact.store_states)
    space = StateSpace({"A": holder, "B": waiter(4, fails_at=4)}, stores_of=exact, timing=timing)
    waits, ends_ms = waits_in(space, oversleeps=True)
    assert waits.find_failure(STALLS) is not None
    assert ends_ms[-1] == OVERSLEEP_MS + 2_000


def test_the_holder_resumes_first_if_the_waiter_never_sleeps(space_of):
    def spins(me):
        while me.redis.exists("lock"):
            me.redis.incr("attempts")
        raise RuntimeError("It has got past the lock.")

    waits, _ = waits_in(space_of(spins, holder))
    assert waits.find_failure({"B": [1]}) is not None
