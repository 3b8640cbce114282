"""`run_once` takes the steps that `simulate` does, but no line of a worker runs twice."""

import math
import threading
from collections import defaultdict

import pytest
from redis import ConnectionError

from locklab.engine.model.errors import LabkitError
from locklab.engine.replay import simulate
from locklab.engine.run_once import run_once


def polling(me):
    with me.redis.lock("lock", timeout=1, sleep=0.4, raise_on_release_error=False):
        me.work(1.5)


def blocking(me):
    if me.name != "C":
        return me.redis.blpop("jobs", timeout=2)
    me.work(1)
    return me.redis.rpush("jobs", "job")


def threaded(me):
    for _ in range(2):
        threading.Thread(target=me.redis.incr, args=["n"]).start()
    return me.redis.incr("n")


@pytest.mark.parametrize("worker", [polling, blocking, threaded])
def test_each_worker_runs_once_and_takes_the_steps_of_simulate(worker):
    started = []

    def counted(me):
        started.append(me.name)
        return worker(me)

    trace = run_once(counted, workers="ABC")
    assert started == ["A", "B", "C"]
    assert trace.complete and trace.steps == simulate(worker, workers="ABC").steps


@pytest.mark.parametrize(
    ("outage", "expected"), [((1, 2.5), [1, None, None, 2]), ((1.5, math.inf), [1, 2, None, None])]
)
def test_an_outage_starts_and_ends_on_time(outage, expected):
    replies = []

    def count(me):
        for _ in range(4):
            try:
                replies.append(me.redis.incr("n"))
            except ConnectionError:
                replies.append(None)
            me.sleep(1)

    run_once(count, workers="A", outage=outage)
    assert replies == expected


def test_an_outage_ends_a_blocked_command():
    trace = run_once(lambda me: me.redis.blpop("never"), workers="A", outage=(5, 6))
    assert isinstance(trace.pending["A"].error, ConnectionError)
    assert trace.steps[-1].at_ms == 5_000


def test_an_outage_cannot_end_before_it_starts():
    with pytest.raises(LabkitError, match="a later end"):
        run_once(polling, outage=(2, 1))


class Cache:
    def __init__(self, locks):
        self.locks = locks


@pytest.mark.parametrize("locks", [{"report": threading.Lock()}, defaultdict(threading.Lock)])
def test_a_python_lock_is_refused_only_if_it_could_block_the_simulation(locks):
    cache = Cache(locks)

    def holding_for(seconds):
        def worker(me):
            me.redis.get("report")
            with cache.locks["report"]:
                me.work(seconds)

        return worker

    with pytest.raises(LabkitError, match="holds a shared threading.Lock"):
        run_once(holding_for(1), workers="A")
    assert run_once(holding_for(0)).complete


def test_nothing_runs_beyond_the_last_step():
    woken = []

    def endless(me):
        while True:
            me.sleep(1)
            woken.append(me.now())

    assert not run_once(endless, workers="A", moves_max=2).complete
    assert woken == [1, 2]
