"""Locks whose verdict is known by construction.

A program combines a use of the lock, a kind of work, a name for its data, the holder's bookkeeping
and what a refused worker does instead. Only the use decides whether it is correct. The workers are
Python functions, so no process starts, and nothing here depends on how the checker judges a lock.
"""

import contextlib
import itertools
import random
import time
import uuid
from typing import NamedTuple

import redis

from locklab import correct_lock, explore
from locklab.stores import service, sqlite
from locklab.stores.http_stub import HttpRequest, HttpStub

NAMES = ["report", "audit", "jobs", "cache", "history", "metrics", "sessions", "failures"]
WORK = {
    "set": lambda me, name: me.redis.set(f"{name}:7", "built", ex=600),
    "hset": lambda me, name: me.redis.hset(name, "7", "built"),
    "push": lambda me, name: me.redis.rpush(f"{name}:todo", "7"),
    "publish": lambda me, name: me.redis.publish(name, "7"),
    "insert": lambda me, name: me.shared.db.execute(f"INSERT INTO {name} VALUES (7)"),
    "send": lambda me, name: me.shared.service.send(f"build {name}"),
    "fetch": lambda me, name: me.shared.api(f"/{name}"),
}
BOOKKEEPING = {
    "nothing": lambda me: None,
    "print": lambda me: print("started"),
    "status": lambda me: me.redis.set("status", "running"),
    "time": lambda me: me.redis.set("last_run", int(time.time())),
    "count": lambda me: me.redis.incr("runs"),
}
WHEN_BUSY = {
    "nothing": lambda me, name: None,
    "print": lambda me, name: print("busy"),
    "log": lambda me, name: me.redis.rpush(f"{name}:log", "busy"),
    "count": lambda me, name: me.redis.incr(f"{name}:skipped"),
}


class Api(HttpStub):
    """An HTTP stub for Python workers: `me.shared.api("/rates")` sends a GET."""

    def __init__(self):
        super().__init__(b"{}", "application/json")

    def handle(self, ask, new_session, name):
        def get(path):
            self.exchange(HttpRequest(b"GET", path.encode(), b"", b""), ask, name, new_session())

        return get


class Job:
    """The parts from which a use builds its worker."""

    def __init__(self, me, program):
        self.me, self.redis, self.name = me, me.redis, program.name
        self.work = lambda: WORK[program.work](me, program.name)
        self.record = lambda: BOOKKEEPING[program.bookkeeping](me)
        self.skip = lambda: WHEN_BUSY[program.when_busy](me, program.name)

    def lock(self, item=7, ttl=30):
        return self.redis.lock(f"lock:{item}", timeout=ttl, blocking_timeout=1, sleep=0.5)

    def run(self):
        self.record()
        self.work()


def skips(job, ttl=30, during=lambda lock: None):
    lock = job.lock(ttl=ttl)
    if not lock.acquire(blocking=False):
        job.skip()
        return
    during(lock)
    job.run()
    lock.release()


def waits(job):
    with job.lock():
        job.run()


def checks_again(job, again=True):
    if not job.redis.get("fresh"):
        with job.lock():
            if not (again and job.redis.get("fresh")):
                job.run()
                job.redis.set("fresh", 1, ex=600)


def once_per_period(job):
    if job.redis.set("lock:2026-03-01", 1, nx=True, ex=90_000):
        job.run()
    else:
        job.skip()


def requeues(job):
    item, lock = job.redis.lpop("queue"), job.lock()
    with contextlib.suppress(redis.TimeoutError):
        if lock.acquire(blocking=False):
            job.run()
            lock.release()
            return
    job.redis.rpush("queue", item)


def two_locks(job, is_enough=all):
    locks = [job.lock(1), job.lock(2 if job.me.name == "A" else 3)]
    acquired = [lock.acquire(blocking=False) for lock in locks]
    if is_enough(acquired):
        job.run()
    for lock in itertools.compress(locks, acquired):
        lock.release()


def renews_in_a_loop(job, renew=lambda lock: lock.reacquire()):
    def batches(lock):
        for _ in range(2):
            time.sleep(20)
            renew(lock)
            job.work()

    skips(job, during=batches)


def no_ttl(job):
    skips(job, ttl=None)


def no_second_check(job):
    checks_again(job, again=False)


def exists_then_set(job):
    if not job.redis.exists("lock:7"):
        job.redis.set("lock:7", uuid.uuid4().hex, ex=30)
        job.run()
        job.redis.incr("done")
        job.redis.delete("lock:7")


def plain_delete(job):
    if job.redis.set("lock:7", uuid.uuid4().hex, nx=True, ex=30):
        job.run()
        job.redis.delete("lock:7")


def ignores_refusal(job, blocking=False, item=7):
    lock = job.lock(item)
    if acquired := lock.acquire(blocking=blocking):
        job.record()
    job.work()
    if acquired:
        lock.release()


def ignores_refusal_in_a_loop(job):
    for item in 1, 2:
        ignores_refusal(job, item=item)


def works_after_wait(job):
    ignores_refusal(job, blocking=True)


def works_after_error(job):
    try:
        skips(job)
    except redis.TimeoutError:
        job.work()


def works_before_lock(job):
    if not job.redis.get("fresh"):
        job.work()
        with job.lock():
            if not job.redis.get("fresh"):
                job.record()
                job.redis.set("fresh", 1, ex=600)


def only_last_lock_counts(job):
    two_locks(job, is_enough=lambda acquired: acquired[-1])


def never_renews(job):
    renews_in_a_loop(job, renew=lambda lock: None)


def renews_with_expire(job):
    renews_in_a_loop(job, renew=lambda lock: job.redis.expire(lock.name, 30))


CORRECT = [skips, waits, checks_again, once_per_period, requeues, two_locks, renews_in_a_loop]
BROKEN = [
    no_ttl,
    no_second_check,
    exists_then_set,
    plain_delete,
    ignores_refusal,
    ignores_refusal_in_a_loop,
    works_after_wait,
    works_after_error,
    works_before_lock,
    only_last_lock_counts,
    never_renews,
    renews_with_expire,
]
USES = {use.__name__: use for use in CORRECT + BROKEN}


class Program(NamedTuple):
    use: str
    work: str
    name: str
    bookkeeping: str = "nothing"
    when_busy: str = "nothing"

    def __str__(self):
        return "-".join(self)

    def check(self, pauses=0):
        def setup(lab):
            if self.work == "insert":
                lab.shared.db = sqlite(f"CREATE TABLE {self.name} (item INT)")
            if self.work == "fetch":
                lab.shared.api = Api()
            lab.shared.service = service()
            lab.redis.rpush("queue", "x", "y")

        def worker(me):
            USES[self.use](Job(me, self))

        return explore(worker, setup=setup, check=correct_lock, pauses=pauses, first=True)

    def grade(self, pauses=0):
        """Return "right", "undecided", "false holds" or "false violated"."""
        verdict = self.check(pauses).verdict.split()[0]
        if verdict not in ("holds", "violated"):
            return "undecided"
        is_right = (verdict == "holds") == (USES[self.use] in CORRECT)
        return "right" if is_right else f"false {verdict}"


def generate(count, seed):
    """Return programs that take the uses in turn, and choose the other parts at random."""
    rng, programs = random.Random(seed), []
    for use in itertools.islice(itertools.cycle(USES), count):
        # A write before the lock may be a count of misses, so only a call is a mistake there.
        work = ["send", "fetch"] if use == "works_before_lock" else WORK
        parts = (rng.choice(list(each)) for each in (work, NAMES, BOOKKEEPING, WHEN_BUSY))
        programs.append(Program(use, *parts))
    return programs
