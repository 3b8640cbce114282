"""Queue workers that never exit. Functions stand in for external programs, which start slowly."""

import contextlib
import itertools
import time
from types import MappingProxyType

import pytest

from locklab import explore, replay, serializable_outcome
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.verdict import Reason

pytestmark = pytest.mark.slow

HOLDS = "holds within bounds"


class Program(contextlib.nullcontext):
    """The engine takes a worker that is a context manager for an external program."""

    real_clock_reason = unchecked = used_seed = causes = None
    section = unobserved = ""
    elsewhere = rejections = ()
    has_database = has_stubs = may_stay_idle = serves_request = shares_memory = False
    process_starts = 0
    changed_files = MappingProxyType({})
    reseeded = find_clock_call = occasion = lambda *_: None

    def __init__(self, function):
        super().__init__()
        self.function, self.__name__ = function, function.__name__

    def __call__(self, me):
        return self.function(me)


def sleeping_pop(me):
    return me.redis.lpop("jobs") or time.sleep(1)


def blocking_pop(timeout):
    return lambda me: (me.redis.blpop("jobs", timeout) or (None, None))[1]


def pop_with_heartbeat(me):
    me.redis.set(f"seen:{me.name}", int(time.time()), ex=60)
    return sleeping_pop(me)


def pop_due(me):
    """Reserve a job that is due for 90 seconds, as a queue with a visibility timeout does."""
    script = """
        local job = redis.call("zrangebyscore", KEYS[1], 0, ARGV[1], "limit", 0, 1)[1]
        if job then redis.call("zadd", KEYS[1], ARGV[1] + 90, job) end
        return job"""
    return me.redis.eval(script, 1, "delayed", int(time.time())) or time.sleep(1)


def add(me, job):
    me.redis.incrby("balance", int(job))


def racy_add(me, job):
    me.redis.set("balance", int(me.redis.get("balance") or 0) + int(job))


def add_and_acknowledge(me, job):
    add(me, job)
    me.redis.zrem("delayed", job)


def queue_worker(handle=add, pop=sleeping_pop):
    def work(me):
        while True:
            if job := pop(me):
                handle(me, job)

    return Program(work)


def search(program, jobs=(10, 20), check=serializable_outcome, **options):
    def setup(lab):
        for job in jobs:
            lab.redis.rpush("jobs", job)

    options = {"setup": setup, "pauses": 0, "moves_max": 60, "counting_s": 0, **options}
    return explore(program, check=check, **options)


def balance_is(amount):
    def check(lab):
        balance = int(lab.redis.get("balance") or 0)
        return None if balance == amount else f"the balance is {balance}"

    return check


def due_in(seconds):
    return lambda lab: lab.redis.zadd("delayed", {10: EPOCH_S + seconds})


@pytest.mark.parametrize("pop", [sleeping_pop, blocking_pop(0), pop_with_heartbeat])
def test_workers_end_idle_and_their_jobs_are_interleaved(pop):
    correct = search(queue_worker(add, pop))
    assert (correct.verdict, correct.idle) == (HOLDS, ("A", "B"))
    assert "Workers A and B ended idle" in str(correct) and not correct.nonempty_queues

    racy = search(queue_worker(racy_add, pop))
    assert "but would be 30" in racy.counterexample.reason
    assert racy.counterexample.trace.steps[-1].notes[-2:] == ("A ended idle", "B ended idle")


@pytest.mark.parametrize("pop", [blocking_pop(1), sleeping_pop, blocking_pop(0)])
def test_a_job_that_a_request_dispatches_is_run(pop):
    workers = {"A": queue_worker(pop=pop), "B": Program(lambda me: me.redis.rpush("jobs", 5))}
    assert search(workers, jobs=(), check=[serializable_outcome, balance_is(5)]).verdict == HOLDS


def test_a_job_that_another_queue_worker_dispatches_is_run():
    def pop_order(me):
        return me.redis.lpop("jobs") or time.sleep(3)

    def pop_payment(me):
        return me.redis.lpop("payments") or time.sleep(1)

    workers = {
        "A": queue_worker(add, pop_payment),
        "B": queue_worker(lambda me, job: me.redis.rpush("payments", job), pop_order),
    }
    assert search(workers, check=[serializable_outcome, balance_is(30)]).verdict == HOLDS


def test_a_request_may_run_between_two_jobs():
    script = "redis.call('set', KEYS[1], 2 * (redis.call('get', KEYS[1]) or 0) + 1)"
    double = Program(lambda me: me.redis.eval(script, 1, "balance"))
    assert search({"A": queue_worker(), "B": double}).verdict == HOLDS
    assert search({"A": queue_worker(racy_add), "B": double}).verdict == "violated"


@pytest.mark.parametrize("delay_s", [5, 30 * 86_400])
def test_a_delayed_job_is_run(delay_s):
    worker = queue_worker(add_and_acknowledge, pop_due)
    options = {"setup": due_in(delay_s), "start": "2026-01-01T00:00:00Z"}
    assert search(worker, check=[serializable_outcome, balance_is(10)], **options).verdict == HOLDS


@pytest.mark.parametrize("bounds", [{"faults": "A!"}, {"pauses": 1}])
def test_a_job_is_delivered_again_after_its_visibility_timeout(bounds):
    worker = queue_worker(add_and_acknowledge, pop_due)
    result = search(worker, setup=due_in(0), check=balance_is(10), first=True, **bounds)
    assert result.counterexample.reason == "the balance is 20"


def test_the_polls_of_an_idle_worker_do_not_shorten_a_pause():
    def request(me):
        me.redis.set("lease", 1, ex=600)
        return me.redis.delete("lease")

    workers = {"A": queue_worker(), "B": Program(request)}
    trace = replay(workers, "A A A B t", setup=lambda lab: lab.redis.rpush("jobs", 1), partial=True)
    assert trace.steps[-1].at_ms == 600_001


def spin_on_key(me, job):
    while not me.redis.set("lock", me.name, nx=True):
        time.sleep(1)
    add(me, job)


def test_a_worker_that_spins_on_an_orphaned_lock_is_not_idle():
    def with_lock(me, job):
        spin_on_key(me, job)
        me.redis.delete("lock")

    anything = {"check": lambda lab: None}
    assert search(queue_worker(with_lock), moves_max=200, **anything).verdict == HOLDS
    assert search(queue_worker(with_lock), faults="A!", **anything).verdict == "gave up"
    assert search(queue_worker(spin_on_key), **anything).verdict == "gave up"


def wait_for_flag(me):
    me.redis.incr("balance")
    while not me.redis.get("flag"):
        time.sleep(1)


def lock_twice(me):
    spin_on_key(me, 1)
    spin_on_key(me, 1)


def wait_for_a_token_while_holding_a_job(me):
    me.redis.rpush("tokens", 1)
    while job := me.redis.lpop("jobs"):
        while not me.redis.lpop("tokens"):
            time.sleep(1)
        add(me, job)


@pytest.mark.parametrize("work", [wait_for_flag, lock_twice, wait_for_a_token_while_holding_a_job])
def test_other_endless_waits_are_not_idle(work):
    result = search({"A": Program(work)}, check=lambda lab: None)
    assert (result.verdict, result.idle) == ("gave up", ())


def test_a_worker_that_never_gets_a_job_does_not_pass():
    result = search(queue_worker(), jobs=(), workers="A")
    assert result.verdict == "gave up" and "dispatch a job" in str(result)


@pytest.mark.parametrize(
    "is_over",
    [
        pytest.param(lambda rounds, seconds: rounds == 90, id="counter"),
        pytest.param(lambda rounds, seconds: seconds > 3_600, id="timer"),
    ],
)
def test_a_worker_that_acts_after_many_polls_is_not_idle_before_that(is_over):
    def work(me):
        started = time.time()
        for rounds in itertools.count():
            if job := sleeping_pop(me):
                add(me, job)
            if is_over(rounds, time.time() - started):
                return me.redis.delete("balance")

    result = search({"A": Program(work)}, check=balance_is(30), moves_max=200)
    assert result.verdict != HOLDS and not result.idle


def test_a_buffer_that_is_flushed_after_some_empty_polls_is_not_overlooked():
    def work(me):
        buffer, empty_polls = [], 0
        while True:
            job = sleeping_pop(me)
            buffer, empty_polls = ([*buffer, int(job)], 0) if job else (buffer, empty_polls + 1)
            if buffer and empty_polls == 5:
                racy_add(me, sum(buffer))
                buffer = []

    assert search({"A": Program(work)}, check=balance_is(30)).verdict == HOLDS
    assert search(Program(work), first=True).verdict == "violated"


def test_a_value_that_is_kept_between_jobs_does_not_count_as_serial():
    def work(me):
        balance = None
        while True:
            if job := sleeping_pop(me):
                script = "return redis.call('incrby', KEYS[1], ARGV[1])"
                if balance is None:
                    balance = me.redis.eval(script, 1, "balance", job)
                else:
                    me.redis.set("balance", balance := balance + int(job))

    workers = {"A": Program(work), "B": Program(lambda me: add(me, 1))}
    assert "balance is 30 at the end" in search(workers).counterexample.reason


def test_jobs_that_overtake_each_other_raise_the_job_order_doubt():
    worker = queue_worker(lambda me, job: me.redis.set("price", job))
    assert search(worker).cause.reason is Reason.JOB_ORDER_DIFFERS
    any_order = serializable_outcome.ignoring("jobs")
    assert search(worker, check=any_order).verdict == HOLDS
    assert search(queue_worker(racy_add), check=any_order).verdict == "violated"


def test_jobs_that_do_nothing_are_no_evidence():
    assert search(queue_worker(lambda me, job: None)).cause.reason is Reason.DATA_NOT_REACHED


def test_a_job_that_stays_in_the_queue_is_visible():
    def pop_when_notified(me):
        return me.redis.lpop("jobs") if me.redis.blpop("wake", 1) else None

    def notify_too_early(me):
        me.redis.rpush("wake", 1)
        me.redis.rpush("jobs", 5)

    workers = {"A": queue_worker(add, pop_when_notified), "B": Program(notify_too_early)}
    assert search(workers, jobs=()).verdict != HOLDS
    assert "entries remained in jobs" in str(search(workers, jobs=(), check=lambda lab: None))


def test_a_python_function_never_ends_idle():
    assert search(queue_worker().function, workers="A").verdict == "gave up"
