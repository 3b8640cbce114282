"""Waiting on a lock's own wake-up list is not work, but reading a queue is."""

from functools import partial

import pytest

from locklab import correct_lock, explore, serializable_outcome
from locklab.command.report.diagnosis import diagnose
from locklab.engine.model.verdict import Reason, Verdict
from tests.locklab.engine.invariants.locks.workers import (
    acquire,
    correct,
    count,
    fill,
    nothing,
    release,
    release_and_wake,
    unless_cached,
    woken,
)

pytestmark = pytest.mark.slow


def check(worker, invariant=correct_lock, **options):
    return explore(worker, check=invariant, pauses=0, counting_s=0, **options)


def push(me):
    me.redis.rpush("signal", "1")


def rotate(me):
    me.redis.brpoplpush("signal", "signal", 5)


def build_and_push(me):
    fill(me)
    push(me)


def release_then_reset_and_push(me):
    release(me)
    me.redis.pipeline().delete("signal").rpush("signal", "1").execute()


@pytest.mark.parametrize(
    "worker",
    [
        woken(count, release_then_reset_and_push),
        correct(unless_cached(build_and_push), refused=rotate),
    ],
    ids=["push after the release", "token is put back"],
)
def test_a_wake_up_list_is_part_of_the_lock(worker):
    result = check(worker)
    assert result.verdict is Verdict.HOLDS, result
    assert "signal is part of the lock" in str(result)
    assert "Left out" not in str(result) and "can sleep for" not in str(result)


def pops_and_leaves(me):
    if not acquire(me):
        me.redis.blpop("signal", 5)
        return
    unless_cached(fill)(me)
    release_and_wake(me)


NOT_WAKE_UPS = {
    "each holder pushes another item": woken(nothing, lambda me: release_and_wake(me, me.name)),
    "the items pile up": woken(count, partial(release_and_wake, reset="")),
    "the job is pushed under the lock": woken(unless_cached(build_and_push), release),
    "the refused worker only pops": pops_and_leaves,
    "the token is the lock": woken(count, after_wait=lambda me: True),
    "a holder reads the list": woken(lambda me: me.redis.set("n", me.redis.llen("signal"))),
}


@pytest.mark.parametrize("name", NOT_WAKE_UPS)
def test_a_list_that_carries_information_stays_data(name):
    result = check(NOT_WAKE_UPS[name])
    assert result.verdict is not Verdict.HOLDS and not result.error, result
    assert name == "the token is the lock" or "part of the lock" not in str(result)


def test_a_list_with_initial_jobs_stays_data():
    result = check(woken(count), setup=lambda lab: lab.redis.rpush("signal", "job:7"))
    assert "part of the lock" not in str(result)


def test_a_correct_waiter_copes_with_an_initial_token():
    assert check(woken(count), setup=push).verdict is Verdict.HOLDS


def overwrite(me):
    me.redis.set("k", me.name, ex=60)


@pytest.mark.parametrize(
    "wait, take, mistake",
    [
        (("BLPOP", "signal", 5), overwrite, "is not atomic"),
        (("BRPOP", "signal", 5), acquire, "worked without it"),
        (("BRPOPLPUSH", "signal", "signal", 5), overwrite, "is not atomic"),
    ],
)
def test_a_waiter_must_not_trust_a_leftover_token(wait, take, mistake):
    def worker(me):
        if not acquire(me):
            if not me.redis.execute_command(*wait):
                raise TimeoutError
            take(me)
        unless_cached(fill)(me)
        release_and_wake(me)

    result = check(worker)
    assert result.leading_doubt.reason is Reason.LEFTOVER_WAKE_UP, result
    assert mistake in result.leading_doubt.problem and "RPUSH signal 1" in str(result)
    assert mistake in check(worker, setup=push).counterexample.reason


@pytest.mark.parametrize("timeout, warns", [(0, True), (61, False)])
def test_a_wait_beyond_the_ttl_is_a_warning(timeout, warns):
    result = check(woken(count, timeout=timeout))
    assert result.verdict is Verdict.HOLDS, result
    assert "signal is part of the lock" in str(result)
    assert ("but k expires after 60 s" in " ".join(str(result).split())) is warns


def test_a_stuck_waiter_is_named_instead_of_its_missing_work():
    def worker(me):
        while not acquire(me):
            me.redis.blpop("signal", 0)
        count(me)
        me.redis.pipeline().delete("signal").rpush("signal", "1").execute()
        release(me)

    assert "BLPOP signal 0 forever, although k is free" in check(worker).counterexample.reason
    failure = check(worker, serializable_outcome).counterexample
    assert "BLPOP signal 0 forever" in failure.reason and not diagnose(failure.trace).misuse


def test_a_field_with_the_name_of_the_list_is_still_compared():
    def release_then_count(me):
        release_and_wake(me, signal="job.done")
        me.redis.hset("job", "done", int(me.redis.hget("job", "done") or 0) + 1)

    result = check(woken(count, release_then_count, signal="job.done"))
    assert "FAILED: job done is 1 at the end" in str(result)


def test_an_item_that_only_a_waiter_pushes_is_still_compared():
    def wait_then_push_a_job(me):
        woken(count)(me)
        me.redis.rpush("signal", "job:7")

    def worker(me):
        if not acquire(me):
            return wait_then_push_a_job(me)
        count(me)
        release_and_wake(me)

    result = check(worker)
    assert result.verdict is Verdict.VIOLATED and "job:7" in result.counterexample.reason, result


def test_a_repeated_push_is_still_work_if_waiters_only_rotate_the_list():
    def worker(me):
        if not me.redis.get("report"):
            correct(build_and_push, refused=rotate)(me)

    assert check(worker).verdict is Verdict.VIOLATED


def loses_the_wake_up(timeout):
    def worker(me):
        while not acquire(me):
            me.redis.blpop("signal", timeout)
        count(me)
        release_and_wake(me)
        me.redis.delete("signal")

    return worker


@pytest.mark.parametrize("invariant", [correct_lock, serializable_outcome])
def test_a_missed_wake_up_is_undecided_with_the_length_of_the_wait(invariant):
    result = check(loses_the_wake_up(50), invariant)
    assert result.cause.reason is Reason.MISSED_WAKE_UP, result
    assert "can sleep for 50 s in BLPOP signal although k is free" in " ".join(str(result).split())


def test_the_printed_option_accepts_a_missed_wake_up():
    assert "accept=['long-wait:k']" in str(check(loses_the_wake_up(2), serializable_outcome))
    result = check(loses_the_wake_up(2), serializable_outcome, accept="long-wait:k")
    assert result.verdict is Verdict.HOLDS and "(long-wait:k)" in str(result)


def test_a_missed_wake_up_that_costs_only_one_poll_is_a_warning():
    result = check(loses_the_wake_up(1), serializable_outcome)
    assert result.verdict is Verdict.HOLDS, result
    assert "Warning: A waiter can sleep for 1 s" in str(result)


@pytest.mark.parametrize("invariant", [correct_lock, serializable_outcome])
def test_a_waiter_that_blocks_forever_fails(invariant):
    assert check(loses_the_wake_up(0), invariant).verdict is Verdict.VIOLATED
