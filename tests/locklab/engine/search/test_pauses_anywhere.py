"""Without an exhaustive search, the context-bounded one must find every kind of long pause."""

import contextlib
from functools import partial

import pytest

from locklab.engine.model.commands import RAISED
from locklab.engine.search.context_bounding import ONE_PAUSE, TWO_PREEMPTIONS, ContextBoundedSearch
from locklab.engine.search.state_space import StateSpace


def has_failure(workers, pauses_anywhere, rounds=TWO_PREEMPTIONS):
    with contextlib.closing(StateSpace(workers)) as space:

        def has_raised(state, _):
            return any(each.how == RAISED for each in space.pending(state).values()) or None

        space.allow_pauses(1, long=True)
        search = ContextBoundedSearch(
            space, has_raised, 1, 50, lasting=True, pauses_anywhere=pauses_anywhere
        )
        list(search.steps(rounds))
        return search.schedule is not None


def loses_its_key(me, key="rate"):
    me.redis.set(key, 3, ex=2)
    return me.redis.get(key) is None


def pauses_alone(me):
    assert not loses_its_key(me)


def starts_late_and_pauses(me):
    if me.redis.delete("has finished"):
        assert me.redis.exists("cooldown") or not loses_its_key(me)
    else:
        me.redis.pipeline().set("cooldown", 1, ex=5).set("has finished", 1).execute()


def runs_after_the_expiry(me):
    """Leave a marker only if the lock has already expired."""
    script = """if redis.call("EXISTS", "lock") == 0 and redis.call("EXISTS", "began") == 1 then
        redis.call("SET", "marker", 1, "EX", 5) redis.call("SET", "has run", 1) end"""
    me.redis.eval(script, 0)


def outlasts_the_marker(me, has_lock=True):
    first = me.redis.pipeline().set("began", 1)
    (first.set("lock", 1, ex=1) if has_lock else first).execute()
    assert me.redis.exists("marker", "has run") != 1


@pytest.mark.parametrize(
    "workers",
    [
        {"A": pauses_alone},
        {"A": starts_late_and_pauses, "B": starts_late_and_pauses},
        {"A": outlasts_the_marker, "B": runs_after_the_expiry},
        {"A": partial(outlasts_the_marker, has_lock=False), "B": runs_after_the_expiry},
    ],
    ids=["no switch", "a late start first", "the pause goes on", "the other has ended"],
)
def test_it_finds_what_the_usual_rounds_leave_to_the_exhaustive_search(workers):
    assert has_failure(workers, pauses_anywhere=True)
    assert not has_failure(workers, pauses_anywhere=False)


def test_a_late_start_is_no_preemption():
    assert has_failure(dict.fromkeys("AB", starts_late_and_pauses), True, ONE_PAUSE)


def needs_two_pauses(me):
    assert not (loses_its_key(me, me.name) and loses_its_key(me, me.name))


@pytest.mark.parametrize("names", ["A", "AB"])
def test_no_worker_gets_a_second_pause(names):
    assert not has_failure(dict.fromkeys(names, needs_two_pauses), pauses_anywhere=True)
