"""Queue workers may run their jobs in another order, but only if the user accepts that."""

from functools import partial

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.verdict import Reason, Verdict


def enqueue(lab):
    lab.redis.rpush("jobs", "Ana", "Ben")


def run(worker, check=serializable_outcome):
    return explore(worker, check=check, setup=enqueue, pauses=0)


def atomic(me):
    me.redis.append("served", me.redis.lpop("jobs"))


def racy(me):
    job = me.redis.lpop("jobs")
    me.redis.set("served", (me.redis.get("served") or job[:0]) + job)


def claims_the_same_job(me):
    job = me.redis.lindex("jobs", 0)
    me.redis.lset("jobs", 1, f"seen by {me.name}")
    me.redis.append("served", job)
    me.redis.lpop("jobs")


def reads_before_claim(me):
    served = me.redis.get("served")
    job = me.redis.lpop("jobs")
    me.redis.set("served", (served or job[:0]) + job)


def locked(me, requeue):
    job = me.redis.lpop("jobs")
    if me.redis.set("lock", me.name, nx=True):
        me.redis.append("served", job)
        me.redis.delete("lock")
    elif requeue:
        me.redis.rpush("jobs", job)


@pytest.mark.slow
@pytest.mark.parametrize("worker", [atomic, partial(locked, requeue=True)])
def test_another_job_order_is_undecided_until_the_queue_is_ignored(worker):
    doubt = run(worker).cause
    assert doubt.reason in (Reason.JOB_ORDER_DIFFERS, Reason.BOOKKEEPING_DIFFERS)
    assert doubt.retry_with == {"ignore": ("jobs",)}
    assert run(worker, serializable_outcome.ignoring("other")).verdict is Verdict.UNDECIDED
    assert run(worker, serializable_outcome.ignoring("jobs")).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("worker", [racy, claims_the_same_job, reads_before_claim])
def test_ignoring_the_queue_does_not_hide_a_race(worker):
    assert run(worker, serializable_outcome.ignoring("jobs")).verdict is Verdict.VIOLATED


def test_a_dropped_job_is_not_explained_by_job_order():
    assert run(partial(locked, requeue=False)).verdict is Verdict.VIOLATED
