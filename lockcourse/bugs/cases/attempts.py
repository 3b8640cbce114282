"""Bugs in nested calls, retries and shutdown.

Covers a worker that is blocked by its own lock or releases one that it does not hold (F38), and a
lock that is released before the work has finished (F49).
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import late_release, lock_contended
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, lease_lock, release, without_nx
from lockcourse.locks import Acquired, TokenAwareAcquire
from locklab.engine.invariants.builtin import (
    mutual_exclusion,
    no_lost_update,
    no_self_deadlock,
    only_the_owner_releases,
)
from locklab.engine.runtime.handles import Lab, Me


def nested_worker(*, passes_grant: bool) -> Worker:
    """Build a worker that holds the lock while calling a function that also needs it.

    With `passes_grant`, the inner function reuses the caller's lock instead of acquiring it.
    """

    def inner(me: Me, grant: Any = None) -> str:
        if grant is None and not isinstance(lease_lock(me).acquire(), Acquired):
            return "busy"
        me.redis.incr("work")
        return "done"

    def outer(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            result = inner(me, acquisition.grant if passes_grant else None)
        lock.release(acquisition.grant)
        return result

    return outer


def retried_job(make_token: Callable[[Me, int], str]) -> Worker:
    """Build a job whose first attempt fails. `make_token(me, attempt)` returns the token."""

    def run(me: Me) -> str:
        for attempt in (1, 2):
            token = make_token(me, attempt)
            lock = TokenAwareAcquire(me.redis, KEY, ttl_ms=TTL_MS, token=partial(str, token))
            acquisition = lock.acquire()
            if not isinstance(acquisition, Acquired):
                break
            if attempt == 2:
                with me.critical_section():
                    me.redis.incr("work")
                lock.release(acquisition.grant)
                return "done"
            # The first attempt fails but keeps the lock, so that no other worker starts the job.
        return "failed permanently"

    return run


token_per_attempt = retried_job(lambda me, attempt: f"{me.name}-{attempt}")
token_per_job = retried_job(lambda me, attempt: f"{me.name}-job")


def early_release_job(*, retry_deletes: bool) -> Worker:
    """Build a job that releases its lock before running, fails, and then releases it again.

    With `retry_deletes`, the second release is a plain DEL without an owner check.
    """

    def run(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        lock.release(acquisition.grant)
        me.redis.incr("failures")
        if retry_deletes:
            me.redis.delete(KEY)
        else:
            lock.release(acquisition.grant)
        return "failed"

    return run


def leader(*, stops_first: bool) -> Worker:
    """Build a leader that steps down before its last write, unless it `stops_first`."""

    def lead(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
            if not stops_first:
                lock.release(acquisition.grant)
                me.redis.incr("work")
        if stops_first:
            lock.release(acquisition.grant)
        return "done"

    return lead


def setup_balance(lab: Lab) -> None:
    lab.redis.set("balance", 100)


def pipelined_worker(*, flushes_first: bool, nx: bool = True) -> Worker:
    """Build a worker that sends its buffered write after the release, unless `flushes_first`."""

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=nx, px=TTL_MS):
            return "busy"
        buffer = me.redis.pipeline(transaction=False)
        buffer.set("balance", int(me.redis.get("balance")) - 30)
        if flushes_first:
            buffer.execute()
        release(me, token)
        if not flushes_first:
            buffer.execute()
        return "done"

    return worker


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "nested-acquire",
        "F38",
        "a function holds the lock and calls another that tries to acquire it again",
        title="Self-deadlock in a nested acquire",
        buggy=nested_worker(passes_grant=False),
        fixed=nested_worker(passes_grant=True),
        check=no_self_deadlock,
        danger=lock_contended,
        pauses=0,
    ),
    Case(
        "retry-blocked-by-its-own-lock",
        "F38",
        "a failed attempt keeps the job's lock, which blocks the retry because it has a new token",
        title="Retry blocked by the previous attempt's lock",
        buggy=token_per_attempt,
        fixed=token_per_job,
        check=no_self_deadlock,
        danger=lock_contended,
        pauses=0,
    ),
    Case(
        "retry-frees-a-lock-it-never-took",
        "F38",
        "a job releases its lock early and fails, and its retry deletes the next holder's lock",
        title="Retry releases another worker's lock",
        buggy=early_release_job(retry_deletes=True),
        fixed=early_release_job(retry_deletes=False),
        check=only_the_owner_releases.on(KEY),
        danger=late_release,
        pauses=0,
    ),
    Case(
        "released-before-it-stopped",
        "F49",
        "a leader steps down before it has finished its last write",
        title="Leader steps down before its last write",
        buggy=leader(stops_first=False),
        fixed=leader(stops_first=True),
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": without_nx},
    ),
    Case(
        "flushed-after-the-release",
        "F49",
        "buffered writes are sent after the lock has been released",
        title="Buffered writes flushed after the release",
        buggy=pipelined_worker(flushes_first=False),
        fixed=pipelined_worker(flushes_first=True),
        setup=setup_balance,
        check=no_lost_update.on("balance"),
        danger=lock_contended,
        pauses=0,
        mutants={"without NX": pipelined_worker(flushes_first=True, nx=False)},
    ),
)
