"""A lesson's search ends after the same work on every machine, and says which limit it reached."""

import itertools

import pytest

from labkit import assert_holds, demonstrate, explore, shop
from lockcourse import search_limits
from lockcourse.exercises import ch09
from lockcourse.exercises.marking import Criterion, mark_fix
from locklab.engine.runtime import time_limit

CHECKOUT = {"setup": shop.store_credit, "check": shop.credit_adds_up}


def buy(me):
    me.redis.set("credit", int(me.redis.get("credit")) - 30)
    return True


def endless(me):
    while True:
        me.redis.rpush("log", me.name)


def checks_credit(worker):
    assert_holds(worker, setup=ch09.customer, check=ch09.credit_adds_up)


LESSONS = {
    "demonstration": lambda: demonstrate(buy, "A A B B", **CHECKOUT),
    "grader": lambda: mark_fix(buy, [Criterion("It loses a purchase.", CHECKOUT)], ""),
    "mutation grader": lambda: ch09.catch_the_mutants(checks_credit),
}


def test_running_out_of_work_never_hides_a_bug(monkeypatch):
    for units in range(0, 300, 3):
        monkeypatch.setattr(search_limits, "WORK_MAX", units)
        result = LESSONS["demonstration"]()
        if result.trace.broken:
            break
        assert str(result).startswith("Undecided: There are too many schedules")
    assert units > 0 and result.trace.broken


def test_a_search_that_gave_up_does_not_point_to_an_edit(monkeypatch):
    monkeypatch.setattr(search_limits, "WORK_MAX", 0)
    caption = demonstrate(buy, "A A B B", should_fail=True, **CHECKOUT).caption
    assert "earlier cell" not in caption and "For a longer search" in caption


@pytest.mark.parametrize("lesson", LESSONS)
def test_running_out_of_time_does_not_blame_the_code(monkeypatch, lesson):
    monkeypatch.setattr(time_limit, "_clock", itertools.count(step=100).__next__)
    text = " ".join(str(LESSONS[lesson]()).split())
    assert "Undecided" in text and "Time ran out" in text
    assert "loop" not in text and "too many" not in text


def test_an_endless_loop_stops_after_the_same_work_at_any_speed(monkeypatch):
    def stop(tick_s):
        monkeypatch.setattr(time_limit, "_clock", itertools.count(step=tick_s).__next__)
        return search_limits.limited(explore, endless, **CHECKOUT).stop

    monkeypatch.setattr(search_limits, "WORK_MAX", 500)
    fast, slow = stop(0), stop(0.02)
    assert fast == slow and slow.reason == "state_limit"
