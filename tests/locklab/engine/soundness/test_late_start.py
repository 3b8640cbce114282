"""With `pauses=0`, a Python worker that outlasts its own lease gets no plain pass."""

import time

import pytest

from lockcourse.locks import COMPARE_AND_DELETE
from locklab import explore
from locklab.engine.model.verdict import Reason, Verdict


def count_slowly(me, work):
    count = int(me.redis.get("count") or 0)
    work(me)
    me.redis.set("count", count + 1)
    return True


def count_atomically(me, work):
    work(me)
    return bool(me.redis.incr("count"))


def locked(work, count=count_slowly, wait_s=0):
    def worker(me):
        token = me.token()
        while not me.redis.set("lock", token, nx=True, ex=10):
            if not wait_s:
                return False
            me.sleep(wait_s)
        count(me, work)
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return True

    return worker


def all_counted(lab):
    return None if int(lab.redis.get("count")) == sum(lab.returned.values()) else "one is lost"


def overrun(me):
    time.sleep(15)


def with_library_lock(me):
    lock = me.redis.lock("lock", timeout=10)
    if not lock.acquire(blocking=False):
        return False
    count_slowly(me, overrun)
    if lock.owned():
        lock.release()
    return True


@pytest.mark.slow
@pytest.mark.parametrize(
    "worker", [locked(overrun), locked(lambda me: me.work(15)), with_library_lock]
)
def test_work_beyond_the_ttl_is_explained_and_the_advice_finds_the_bug(worker):
    result = explore(worker, check=all_counted, pauses=0)
    assert result.cause.reason is Reason.LEASE_OUTLASTED
    assert "15 s without renewing lock, whose TTL is 10 s" in str(result)
    assert "pauses=1" in str(result)
    assert result.cause.trace
    assert explore(worker, check=all_counted, pauses=1).counterexample


@pytest.mark.slow
def test_the_advice_allows_for_earlier_timers():
    worker = locked(lambda me: [me.sleep(6), me.sleep(6)])
    advice = explore(worker, check=all_counted, pauses=0).cause.retry_with
    assert explore(worker, check=all_counted, **advice).counterexample


def test_code_that_survives_the_expiry_passes_with_a_warning():
    result = explore(locked(overrun, count_atomically), check=all_counted, pauses=0)
    assert result.verdict is Verdict.HOLDS
    [warning] = result.blind_spots.warnings
    assert "lock, whose TTL is 10 s" in warning
    assert "pauses=1" in warning


def renew(me):
    for _ in range(2):
        me.sleep(8)
        me.redis.expire("lock", 10)


def outlast_cache_entry(me):
    me.redis.set("cache", "x", ex=1)
    me.sleep(5)
    me.redis.get("cache")


def with_cooldown(me):
    return bool(me.redis.set("cooldown", 1, nx=True, ex=10)) and count_slowly(me, overrun)


@pytest.mark.slow
@pytest.mark.parametrize(
    "worker",
    [locked(lambda me: None, wait_s=15), locked(renew), locked(outlast_cache_entry), with_cooldown],
    ids=["waiter", "renewal", "cache entry", "cooldown"],
)
def test_other_sleeps_and_expiries_pass_plainly(worker):
    result = explore(worker, check=all_counted, pauses=0)
    assert result.verdict is Verdict.HOLDS
    assert not result.blind_spots.warnings
