"""The graders of released notebook 00 accept correct answers and explain wrong ones."""

import contextlib

import pytest
import redis

from labkit.exercises import nb00

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("schedules", [("A A B B", "B B A A"), ("bbaa".upper(), "AABB")])
def test_both_serial_schedules_solve_the_opening(schedules):
    mark = nb00.keep_the_money(*schedules)
    assert mark.solved
    assert "the 2 of 6 schedules" in mark.sentence


@pytest.mark.parametrize(
    ("schedules", "sentence"),
    [
        (("A B A B", "A B B A"), '"A B A B" loses money: 2 workers took 30 each, and 70 is left'),
        (("A A B B",), "You have found 1. There is one more."),
        (("A A B B", "AABB"), "You have found 1. There is one more."),
        (("A A",), "ends before all workers have finished"),
        (("A x",), '"x" is not a valid step'),
        ((), "You have found 0."),
    ],
)
def test_missing_or_wrong_schedules_get_specific_feedback(schedules, sentence):
    mark = nb00.keep_the_money(*schedules)
    assert not mark.solved
    assert sentence in str(mark) and "partial" not in str(mark)


def one_command(me):
    me.redis.decrby("balance", 30)
    return True


def one_script(me):
    return me.redis.eval("return redis.call('INCRBY', KEYS[1], -30)", 1, "balance") is not None


def watching(me):
    while True:
        with me.redis.pipeline() as pipe, contextlib.suppress(redis.WatchError):
            pipe.watch("balance")
            left = int(pipe.get("balance")) - 30
            pipe.multi()
            pipe.set("balance", left)
            pipe.execute()
            return True


@pytest.mark.parametrize("worker", [one_command, one_script, watching])
def test_correct_fixes_pass_with_matching_feedback(worker):
    mark = nb00.repair_it(worker)
    assert mark.solved
    assert ("With one command there is no gap" in mark.sentence) == (worker is not watching)


def reads_twice(me):
    me.redis.get("balance")
    return nb00.withdraw(me)


def one_at_a_time(me):
    if not me.redis.set("lock", me.name, nx=True, px=100):
        return False
    nb00.withdraw(me)
    me.redis.delete("lock")
    return True


def silent(me):
    me.redis.decrby("balance", 30)


def takes_too_much(me):
    me.redis.decrby("balance", 60)
    return True


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (nb00.withdraw, "and 70 is left instead of 40"),
        (reads_twice, "and 70 is left instead of 40"),
        (one_at_a_time, "B failed despite sufficient funds"),
        (silent, "A returns None. End it with: return True"),
        (takes_too_much, "and 40 is left instead of 70"),
    ],
)
def test_wrong_fixes_get_specific_feedback(worker, sentence):
    mark = nb00.repair_it(worker)
    assert not mark.solved
    assert sentence in mark.sentence


def test_schedule_counts_are_checked_by_exploration():
    assert "6 of 90: 7 %" in nb00.count_them(3, orders=90, right=6).sentence
    assert "right for 4. Here it is three" in nb00.count_them(4, orders=2_520, right=24).sentence


@pytest.mark.parametrize(
    ("orders", "right", "sentence"),
    [
        (9, 2, "9 is not the number of schedules"),
        (90, 2, "not 2 of them"),
        (90, 90, "not 90 of them"),
    ],
)
def test_feedback_names_the_wrong_count(orders, right, sentence):
    mark = nb00.count_them(3, orders=orders, right=right)
    assert not mark.solved
    assert sentence in mark.sentence
