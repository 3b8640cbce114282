"""Semaphores: at most N holders, and no slot leaks after a crash, an error or a missing release."""

import pytest

from locklab import LabkitError, at_most, explore


def seats(number=2, *, ttl_s=None, gives_back=True, fails=False):
    """A counter, as it is often written: INCR, work, DECR."""

    def worker(me):
        if me.redis.incr("seats") <= number:
            if ttl_s:
                me.redis.expire("seats", ttl_s)
            with me.critical_section():
                me.redis.get("the work")
            if fails:
                raise ValueError("no such customer")
        if gives_back:
            me.redis.decr("seats")

    return worker


def members(me):
    """A sorted set: who holds a place for more than 10 s is cleared away by the next one."""
    token, now = me.token(), me.now()
    me.redis.zremrangebyscore("places", "-inf", now - 10)
    me.redis.zadd("places", {token: now})
    if me.redis.zrank("places", token) < 2:
        with me.critical_section():
            me.redis.get("the work")
    me.redis.zrem("places", token)


def members_for_ever(me):
    token = me.token()
    me.redis.sadd("places", token)
    if me.redis.scard("places") <= 2:
        with me.critical_section():
            me.redis.get("the work")
    me.redis.srem("places", token)


def judged(worker, **bounds):
    how = {"workers": "ABC", "pauses": 0} | bounds
    found = explore(worker, check=at_most(2, given_back=True), **how)
    return found.counterexample.reason if found.counterexample else found.verdict


LOST = "only 1 of 2 slots can be acquired again after all workers have finished"


@pytest.mark.parametrize(
    ("worker", "bounds", "output"),
    [
        (seats(), {}, "holds within bounds"),
        (seats(3), {}, "A, B and C are all in the critical section"),
        (seats(), {"faults": "!"}, LOST),
        (
            seats(fails=True),
            {},
            "none of 2 slots can be acquired again after all workers have finished",
        ),
        (
            seats(gives_back=False),
            {},
            "none of 2 slots can be acquired again after all workers have finished",
        ),
        (members_for_ever, {"faults": "!", "workers": "AB"}, LOST),
    ],
)
def test_a_leaked_slot_is_detected(worker, bounds, output):
    assert judged(worker, **bounds) == output


def test_a_slot_that_expires_is_not_leaked():
    for worker in (seats(ttl_s=60, fails=True), members):
        found = explore(worker, check=at_most(2, given_back=True), faults="!", pauses=0)
        assert found.violating == 0


def test_the_capacity_check_requires_an_extra_worker_to_enter():
    def only_a(me):
        if me.redis.incr("n") and me.name == "A":
            with me.critical_section():
                me.redis.get("the work")

    with pytest.raises(LabkitError, match="an additional worker never enters"):
        explore(only_a, check=at_most(2, given_back=True))
