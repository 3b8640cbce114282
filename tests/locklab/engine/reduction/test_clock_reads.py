"""Runs are merged if a clock reading is only compared, but not if its exact value is used."""

import datetime
import random
import time

import pytest
from redis.lock import Lock

from lockcourse.locks.retries import tries
from locklab import explore, mutual_exclusion
from locklab.engine.runtime.virtual_time import virtual_environment
from locklab.engine.search.reply_tree import ReplyTree
from tests.locklab.engine.markers import needs_bytecode_analysis


def until_an_end(me, seconds, pause):
    end = time.monotonic() + seconds
    while not me.redis.set("lock", me.name, nx=True, px=100):
        if time.monotonic() > end:
            return False
        me.sleep(pause)
    return True


def by_what_has_passed(me, seconds, pause):
    start = me.now()
    while not me.redis.set("lock", me.name, nx=True, px=100):
        if seconds <= me.now() - start:
            return False
        me.sleep(pause)
    return True


def by_what_is_left(me, seconds, pause):
    end = time.time() + seconds
    while not me.redis.set("lock", me.name, nx=True, px=100):
        left = end - time.time()
        if left <= 0:
            return False
        me.sleep(min(left, pause))  # here the exact value matters
    return True


def as_text(me, seconds, pause):
    """C code reads the number, and no method of it is called."""
    while not me.redis.set("lock", me.name, nx=True, px=100):
        now = datetime.datetime.fromtimestamp(time.time(), datetime.UTC)
        if now.microsecond > seconds * 1_000_000:
            me.redis.set("gave up", f"{time.time():.2f}")
            return False
        me.sleep(pause)
    return True


def lock_of_redis_py(me, seconds, pause):
    lock = Lock(me.client(), "lock", timeout=0.1, sleep=pause, thread_local=False)
    return lock.acquire(blocking_timeout=seconds, token=me.name)


def lock_that_waits_for_ever(me, seconds, pause):
    """It reads its clock all the same, and compares that with nothing."""
    lock = Lock(me.client(), "lock", timeout=0.1, sleep=pause, thread_local=False)
    return lock.acquire(token=me.name)


def with_tries(me, seconds, pause):
    return any(
        me.redis.set("lock", me.name, nx=True, px=100)
        for _ in tries(budget_ms=seconds * 1000, base_ms=pause * 1000)
    )


WAIT_STRATEGIES = (
    until_an_end,
    by_what_has_passed,
    by_what_is_left,
    as_text,
    lock_of_redis_py,
    lock_that_waits_for_ever,
    with_tries,
)


def worker(wait, seconds, pause, works):
    def polls(me):
        if wait(me, seconds, pause):
            with me.critical_section():
                me.sleep(works)
                me.redis.incr("n")
            me.redis.delete("lock")

    return polls


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_counts_match_the_unreduced_search(seed):
    draw = random.Random(seed)
    workers = {
        letter: worker(
            WAIT_STRATEGIES[(seed + place * draw.randint(0, 5)) % len(WAIT_STRATEGIES)],
            draw.choice([0.1, 0.16]),
            draw.choice([0.05, 0.06]),
            draw.choice([0, 0.03, 0.12]),
        )
        for place, letter in enumerate("AB")
    }
    bounds = {
        "check": [mutual_exclusion],
        "pauses": draw.randint(0, 1),
        "faults": draw.choice(["", "", "!", "?"]),
    }
    reduced = explore(workers, reductions="on", **bounds)
    exact = explore(workers, reductions="off", **bounds)
    assert (reduced.schedules, reduced.violating) == (exact.schedules, exact.violating)
    assert str(reduced.counterexample) == str(exact.counterexample)
    assert reduced.runs <= exact.runs


@pytest.mark.parametrize("wait", WAIT_STRATEGIES)
@needs_bytecode_analysis
def test_equal_comparison_results_share_a_node(wait):
    with virtual_environment(wait):
        workers = ReplyTree({"A": lambda me: wait(me, 1, 0.05)}, {}, reductions="on")
        refused = [
            workers.nodes[workers.after(workers.start["A"], 1, b"$-1\r\n", now_ms)]
            for now_ms in (10, 20, 5_000)
        ]
        workers.close()
    assert (refused[0] is refused[1]) == (wait not in (by_what_is_left, as_text))
    assert (refused[1] is refused[2]) == (wait is lock_that_waits_for_ever)
