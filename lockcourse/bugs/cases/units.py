"""Bugs caused by confusing units or options (F47).

The cases mix up seconds and milliseconds, minimum and maximum hold times, and the wait timeout and
the TTL. All durations are in virtual time.
"""

from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import late_release, lock_contended
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    correct_worker,
    release,
    without_owner_check,
)
from lockcourse.locks import Acquired, CompareAndDelete
from locklab.engine.invariants.builtin import mutual_exclusion, only_the_owner_releases
from locklab.engine.runtime.handles import Me

LEASE_S, WORK_S = 10, 5


def five_second_worker(lease_ms: int, *, nx: bool = True) -> Worker:
    """Build a worker that works for five seconds under a lease of `lease_ms`."""

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=nx, px=lease_ms):
            return "busy"
        with me.critical_section():
            me.work(seconds=WORK_S)
        release(me, token)
        return "done"

    return worker


def work_with_explicit_unit(me: Me) -> str:
    """Work for five seconds under a lock whose `ttl_ms` parameter names its unit."""
    lock = CompareAndDelete(me.redis, KEY, ttl_ms=LEASE_S * 1000, token=me.token)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        me.work(seconds=WORK_S)
    lock.release(acquisition.grant)
    return "done"


COMPARE_AND_SHORTEN = """\
-- compare and shorten
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("PEXPIRE", KEYS[1], ARGV[2])
end
return 0
"""


def scheduled_job(*, at_least_s: int, at_most_s: int, ttl_from: str = "at most") -> Worker:
    """Build a five-minute job whose lock has a minimum and a maximum hold time.

    `ttl_from` selects which becomes the TTL: "at most" (correct) or "at least". A job that
    finishes before the minimum shortens the TTL to the time remaining, instead of releasing.
    """
    lease_s = at_most_s if ttl_from == "at most" else at_least_s

    def job(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=lease_s * 1000):
            return "busy"
        started = me.now()
        with me.critical_section():
            me.work(seconds=300)
        remaining_ms = round((started + at_least_s - me.now()) * 1000)
        if remaining_ms > 0:
            me.redis.eval(COMPARE_AND_SHORTEN, 1, KEY, token, remaining_ms)
        else:
            release(me, token)
        return "done"

    return job


def redis_py_worker(**options: Any) -> Worker:
    """Build a worker with redis-py's lock: `timeout` is the TTL, `blocking_timeout` the wait."""

    def worker(me: Me) -> str:
        lock = me.redis.lock(KEY, **options)
        if not lock.acquire():
            return "gave up"
        with me.critical_section():
            me.work(seconds=0.25)
        if lock.owned():
            lock.release()
        return "done"

    return worker


def deadline_guarded_worker(*, clock_scale: int) -> Worker:
    """Build a worker that releases with a plain DEL if its local deadline has not passed.

    The deadline is in milliseconds and the clock in seconds, so `clock_scale` should be 1000.
    """

    def worker(me: Me) -> str:
        deadline_ms = me.now() * 1000 + TTL_MS
        if not me.redis.set(KEY, me.token(), nx=True, px=TTL_MS):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        if me.now() * clock_scale < deadline_ms:
            me.redis.delete(KEY)
        return "done"

    return worker


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "seconds-for-milliseconds",
        "F47",
        "a TTL of 10 seconds is passed as PX 10, which means 10 milliseconds",
        title="TTL in seconds passed as milliseconds",
        buggy=five_second_worker(LEASE_S),
        fixed=work_with_explicit_unit,
        check=mutual_exclusion,
        danger=lock_contended,
        mutants={"without NX": five_second_worker(LEASE_S * 1000, nx=False)},
    ),
    Case(
        "at-least-for-at-most",
        "F47",
        "the minimum hold time of 45 s is used as the TTL of a job that takes 300 s",
        title="Minimum hold time used as the TTL",
        buggy=scheduled_job(at_least_s=45, at_most_s=600, ttl_from="at least"),
        fixed=scheduled_job(at_least_s=45, at_most_s=600),
        check=mutual_exclusion,
        danger=lock_contended,
        mutants={"maximum shorter than the job": scheduled_job(at_least_s=45, at_most_s=60)},
    ),
    Case(
        "wait-for-lease",
        "F47",
        "timeout=0.1 is meant to limit the wait, but in redis-py it sets the TTL",
        title="Wait timeout confused with the TTL",
        buggy=redis_py_worker(timeout=0.1),
        fixed=redis_py_worker(timeout=10, blocking_timeout=0.1),
        check=mutual_exclusion,
        danger=lock_contended,
        mutants={"TTL and wait timeout swapped": redis_py_worker(timeout=0.1, blocking_timeout=10)},
    ),
    Case(
        "guard-in-the-wrong-unit",
        "F47",
        "a deadline in milliseconds is compared with a clock in seconds",
        title="Deadline and clock in different units",
        buggy=deadline_guarded_worker(clock_scale=1),
        fixed=correct_worker,
        check=only_the_owner_releases.on(KEY),
        danger=late_release,
        mutants={
            "a local guard in the right unit": deadline_guarded_worker(clock_scale=1000),
            "without the owner check": without_owner_check,
        },
    ),
)
