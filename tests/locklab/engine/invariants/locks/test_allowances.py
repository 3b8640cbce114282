"""Each allowance has a program whose verdict gets worse without it."""

import time
from itertools import chain

import pytest
import redis

from locklab import correct_lock, correct_lock_fail_open, explore
from locklab.engine.invariants.locks import monitor
from locklab.engine.invariants.locks.allowances import ALLOWANCES, Allowances
from locklab.engine.model.verdict import Verdict
from tests.generated_locks.generator import Api
from tests.locklab.engine.invariants.locks.workers import (
    acquire,
    correct,
    count,
    fill,
    release,
    send,
    unless_cached,
    wait,
    woken,
)

HOLDS, UNDECIDED, VIOLATED = Verdict.HOLDS, Verdict.UNDECIDED, Verdict.VIOLATED


def stops_when_its_time_is_up(me):
    try:
        if not acquire(me):
            return
    except redis.TimeoutError:
        time.sleep(60 - time.time() % 60)
        raise
    started = time.time()
    me.redis.incr("first")
    if time.time() < started + 60:
        me.redis.incr("second")
    release(me)


def fills_if_the_holder_never_did(me):
    if not me.redis.exists("k"):
        unless_cached(fill)(me)


def audit(me):
    me.redis.hset("audit", "7", "ordered")


def fetch(me):
    me.shared.api("/rates")


def starts_again_after_a_timeout(me):
    fetch(me)
    try:
        correct(fill)(me)
    except redis.TimeoutError:
        fetch(me)
        raise


def rebuilds_after_waiting(work):
    rebuild = unless_cached(lambda me: work(me) or fill(me))
    return unless_cached(correct(rebuild, rebuild, acquire=wait))


def keeps_an_old_copy(me):
    unless_cached(fill)(me)
    me.redis.set("report:old", "total")


def requeues(me, name="queue"):
    job = me.redis.lpop(name)
    correct(count, lambda me: me.redis.rpush(name, job))(me)


def serves_a_stale_value(me):
    value = me.redis.get("report") or "old"
    if value == "old":
        correct(unless_cached(fill))(me)
    return value


def gives_up_a_slow_acquisition(me):
    if wait(me):
        started = time.time()
        me.redis.pttl("k")
        if time.time() > started:
            raise RuntimeError("The lock took too long to acquire.")
        count(me)
        release(me)


def runs_on_the_hour(me):
    is_due = time.time() % 3600 < 1
    me.redis.get("paused")
    try:
        if is_due and acquire(me):
            count(me)
    except redis.TimeoutError:
        time.sleep(2)
        raise


def skips_busy_items(me):
    for key in "xy":
        if acquire(me, key):
            me.redis.incr(f"runs:{key}")
            release(me, key)


def counts_misses(me):
    me.redis.incr("misses")
    correct(unless_cached(fill))(me)


def stamp(me):
    me.redis.set("report", time.strftime("as of %H:%M:%S", time.gmtime(time.time())))


def probes_the_lock_first(me):
    if acquire(me):
        release(me)
        correct(fill)(me)
    return "done"


AFTER_WAIT = correct_lock.accepting("work-after-wait:k")
#: The worker, its verdict with the allowance, and the invariant if that is not `correct_lock`.
PROGRAMS = {
    "stalled_holder": (correct(count), HOLDS),
    "timeout_used_up_lease": (stops_when_its_time_is_up, HOLDS),
    "waiter_saw_expiry": (correct(fill, fills_if_the_holder_never_did), HOLDS),
    "accepted_risk": (correct(fill, fill, acquire=wait), HOLDS, AFTER_WAIT),
    "log_entry": (correct(lambda me: fill(me) or audit(me), audit), UNDECIDED),
    "retry_after_fault": (starts_again_after_a_timeout, HOLDS),
    "call_under_accepted_risk": (rebuilds_after_waiting(fetch), HOLDS, AFTER_WAIT),
    "copy_of_entry": (unless_cached(correct(keeps_an_old_copy)), HOLDS),
    "holder_did_the_work": (lambda me: correct(send)(me) or "done", HOLDS),
    "wake_up_token": (woken(unless_cached(fill)), HOLDS),
    "private_data": (correct(count, lambda me: me.redis.incr("skipped")), HOLDS),
    "requeued_job": (requeues, HOLDS, correct_lock_fail_open),
    "result_of_accepted_risk": (rebuilds_after_waiting(send), HOLDS, AFTER_WAIT),
    "accepted_stale_value": (serves_a_stale_value, HOLDS, correct_lock.accepting("stale-value:k")),
    "slow_acquisition": (gives_up_a_slow_acquisition, HOLDS),
    "nothing_due": (runs_on_the_hour, HOLDS),
    "partial_work": (skips_busy_items, UNDECIDED),
    "recorded_attempt": (unless_cached(counts_misses), UNDECIDED),
    "returned_item": (lambda me: requeues(me, "todo"), UNDECIDED, correct_lock_fail_open),
    "stored_time": (correct(stamp, acquire=wait), UNDECIDED),
    "busy_message": (correct(send, lambda me: me.event("effect", key="alert")), UNDECIDED),
    "abandoned_lock": (probes_the_lock_first, HOLDS),
}


@pytest.mark.slow
@pytest.mark.parametrize("allowance", list(chain(*ALLOWANCES)))
def test_a_verdict_gets_worse_without_the_allowance(allowance, monkeypatch):
    worker, expected, *invariant = PROGRAMS[allowance.__name__]

    def setup(lab):
        for name in "queue", "todo":
            lab.redis.rpush(name, "x", "y")
        if allowance.__name__ in ("retry_after_fault", "call_under_accepted_risk"):
            lab.shared.api = Api()

    def check():
        return explore(worker, setup=setup, check=invariant or correct_lock, pauses=0, counting_s=0)

    assert (result := check()).verdict is expected, result
    others = ([each for each in group if each is not allowance] for group in ALLOWANCES)
    monkeypatch.setattr(monitor, "ALLOWANCES", Allowances(*others))
    assert (result := check()).verdict in {UNDECIDED, VIOLATED} - {expected}, result
    assert not result.error
