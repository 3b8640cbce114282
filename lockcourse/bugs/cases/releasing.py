"""Bugs that release another worker's lock.

Covers a missing or non-atomic owner check (F04) and a token shared by several acquisitions (F40).
In the F40 cases, workers A and B stand for two threads or forked processes. Only their shared token
is simulated, not any other shared memory. See `tasks` for asyncio.
"""

from __future__ import annotations

import random
from typing import Any

import redis

from lockcourse.bugs.case import Case
from lockcourse.bugs.rules import late_release, lock_contended, on_reply
from lockcourse.bugs.workers import (
    KEY,
    TTL_MS,
    Worker,
    correct_worker,
    lease_lock,
    lock_worker,
    raw_lock_worker,
    without_owner_check,
)
from locklab.engine.invariants.builtin import only_the_owner_releases
from locklab.locks import Acquired, CheckThenDelete, CompareAndDelete, ConstantValue

only_owner = only_the_owner_releases.on(KEY)


def watch_release_worker(*, watch: bool = True, multi: bool = True) -> Worker:
    """Build a worker that releases with WATCH, GET, MULTI and DEL, as redis-py's lock once did.

    Redis aborts the DEL if the key changed after WATCH. Set `watch` or `multi` to False to omit
    that command.
    """

    def worker(me: Any) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        with me.redis.pipeline() as pipe:
            if watch:
                pipe.watch(KEY)
            holder = pipe.get(KEY) if watch else me.redis.get(KEY)
            if holder != token:
                return "not owner"
            if multi:
                pipe.multi()
            pipe.delete(KEY)
            try:
                pipe.execute()
            except redis.WatchError:
                return "not owner"
        return "done"

    return worker


def delete_in_finally(me: Any) -> str:
    """Delete the lock in `finally`, even if it was never acquired."""
    lock = lease_lock(me)
    try:
        if not isinstance(lock.acquire(), Acquired):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        return "done"
    finally:
        me.redis.delete(KEY)


def delete_and_retry(me: Any) -> str:
    """If the lock is busy, delete it and try again."""
    lock = lease_lock(me)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        me.redis.delete(KEY)
        acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    lock.release(acquisition.grant)
    return "done"


# -- F40: shared tokens ---------------------------------------------------------------------------


def token_seeded_before_fork(me: Any) -> str:
    """Return the token that every child process draws from a generator seeded before the fork."""
    return f"{random.Random('before the fork').getrandbits(32):08x}"


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = (
    Case(
        "late-delete",
        "F04",
        "a worker whose lease has expired deletes the next holder's lock with a plain DEL",
        buggy=lock_worker(lambda me: ConstantValue(me.redis, KEY, ttl_ms=TTL_MS)),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        counterexample="A A t B A",
        violation_counts=(32, 84),
        coverage_counts=(78, 84),
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "check-then-delete",
        "F04",
        "GET followed by DEL is not atomic, so the lock can change hands after the owner check",
        buggy=lock_worker(lambda me: CheckThenDelete(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        counterexample="A A A t B A",
        violation_counts=(12, 142),
        coverage_counts=(78, 84),
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "getdel-then-compare",
        "F04",
        "GETDEL deletes the lock before the owner check",
        # `free` replaces the release script.
        buggy=raw_lock_worker(free=lambda me, token: me.redis.getdel(KEY) == token),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        counterexample="A A t B A",
        violation_counts=(14, 44),
        coverage_counts=(78, 84),
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "watch-without-multi",
        "F04",
        "WATCH without MULTI does not protect the DEL",
        buggy=watch_release_worker(multi=False),
        fixed=watch_release_worker(),
        check=only_owner,
        danger=on_reply("the lock changed hands after the comparison", "EXEC", reply=None),
        counterexample="A A A A t B A",
        violation_counts=(30, 794),
        coverage_counts=(22, 456),
        mutants={
            "without MULTI": watch_release_worker(multi=False),
            "without WATCH": watch_release_worker(watch=False),
        },
    ),
    Case(
        "force-release",
        "F04",
        "a `finally` block deletes the lock even if the worker never acquired it",
        buggy=delete_in_finally,
        fixed=correct_worker,
        check=only_owner,
        danger=lock_contended,
        pauses=0,
        counterexample="A B B",
        violation_counts=(6, 12),
        coverage_counts=(4, 6),
        mutants={"deletes the lock before retrying": delete_and_retry},
    ),
    Case(
        "one-object-two-threads",
        "F40",
        "two threads share one lock object, and therefore one token",
        buggy=lock_worker(
            lambda me: CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=lambda: "lock object 1")
        ),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        counterexample="A A t B A",
        violation_counts=(32, 84),
        coverage_counts=(78, 84),
        mutants={
            "a token for each object": raw_lock_worker(token=lambda me: "lock object 1"),
            "without the owner check": without_owner_check,
        },
    ),
    Case(
        "token-from-before-the-fork",
        "F40",
        "a random generator seeded before a fork gives both processes the same token",
        buggy=raw_lock_worker(token=token_seeded_before_fork),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        counterexample="A A t B A",
        violation_counts=(14, 44),
        coverage_counts=(78, 84),
        mutants={"a token for each process": raw_lock_worker(token=token_seeded_before_fork)},
    ),
)
