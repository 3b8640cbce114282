"""A worker that finds its lock busy may requeue its job, but only the job that it took."""

import time

import pytest

from locklab import correct_lock_fail_open, explore
from locklab.engine.model.verdict import Verdict
from locklab.stores import sqlite
from tests.locklab.engine.invariants.locks.workers import correct, count

pytestmark = pytest.mark.slow


class InList:
    def setup(self, lab):
        lab.redis.rpush("queue", "7", "8")

    def take(self, me):
        return me.redis.lpop("queue")

    def put(self, me, job):
        me.redis.rpush("queue", job)


class InDelayedSet(InList):
    """As in Laravel, a job counts its attempt when it is reserved, and returns with a delay."""

    def take(self, me):
        me.redis.zrangebyscore("queue:delayed", 0, 1)
        job = f"{int(me.redis.lpop('queue'))}, attempt 1"
        me.redis.zadd("queue:reserved", {job: 90})
        me.redis.zrem("queue:reserved", job)
        return job

    def put(self, me, job):
        me.redis.zadd("queue:delayed", {job: time.time() + 5})


class InTable:
    def setup(self, lab):
        lab.shared.db = sqlite(
            "CREATE TABLE jobs (id INTEGER PRIMARY KEY, payload TEXT, available_at INT)",
            "INSERT INTO jobs VALUES (1, '7', NULL), (2, '8', NULL)",
        )

    def take(self, me):
        take = "DELETE FROM jobs WHERE id = (SELECT MIN(id) FROM jobs) RETURNING payload"
        return me.shared.db.execute(take).rows[0][0]

    def put(self, me, job):
        me.shared.db.execute("INSERT INTO jobs VALUES (3, ?, ?)", job, int(time.time()) + 5)


def run(queue, when_refused, check=correct_lock_fail_open):
    def worker(me):
        job = queue.take(me)
        correct(count, lambda me: when_refused(me, job))(me)

    return explore(worker, setup=queue.setup, check=check, pauses=0, counting_s=0)


@pytest.mark.parametrize("queue", [InDelayedSet(), InTable()], ids=["delayed", "table"])
def test_a_refused_job_may_return_to_its_queue(queue):
    """test_allowances.py has the same for a list."""
    assert run(queue, queue.put).verdict is Verdict.HOLDS


def test_a_refused_job_must_not_be_dropped():
    assert run(InList(), lambda me, job: None).verdict is not Verdict.HOLDS


@pytest.mark.parametrize(
    ("queue", "payload"),
    [(InList(), "7"), (InDelayedSet(), "Array"), (InTable(), "Array")],
    ids=["job of the holder", "cast in a delayed set", "cast in a table"],
)
def test_another_payload_is_undecided(queue, payload):
    result = run(queue, lambda me, job: queue.put(me, payload))
    assert result.verdict is Verdict.UNDECIDED
    assert "not the job that it took" in result.cause.problem
    assert payload in result.cause.problem


def test_the_printed_option_accepts_another_payload():
    def put_other(me, job):
        InList().put(me, "Array")

    patterns = run(InList(), put_other).cause.retry_with["ignore"]
    ignoring = correct_lock_fail_open.ignoring(*patterns)
    assert run(InList(), put_other, ignoring).verdict is Verdict.HOLDS
