"""Bugs that release another worker's lock.

Covers a missing or non-atomic owner check (F04) and a token shared by several acquisitions (F40).
In the F40 cases, workers A and B stand for two threads or forked processes. Only their shared token
is simulated, not any other shared memory. See `tasks` for asyncio.
"""

import random

import redis

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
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
from lockcourse.locks import Acquired, CheckThenDelete, CompareAndDelete, ConstantValue
from locklab.engine.invariants.builtin import only_the_owner_releases
from locklab.engine.runtime.handles import Me

only_owner = only_the_owner_releases.on(KEY)


def watch_release_worker(*, watch: bool = True, multi: bool = True) -> Worker:
    """Build a worker that releases with WATCH, GET, MULTI and DEL, as redis-py's lock once did.

    Redis aborts the DEL if the key changed after WATCH. Set `watch` or `multi` to False to omit
    that command.
    """

    def worker(me: Me) -> str:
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


def delete_in_finally(me: Me) -> str:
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


def delete_and_retry(me: Me) -> str:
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


def token_seeded_before_fork(me: Me) -> str:
    """Return the token that every child process draws from a generator seeded before the fork."""
    return f"{random.Random('before the fork').getrandbits(32):08x}"


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "late-delete",
        "F04",
        "a worker whose lease has expired deletes the next holder's lock with a plain DEL",
        title="Release without an owner check",
        buggy=lock_worker(lambda me: ConstantValue(me.redis, KEY, ttl_ms=TTL_MS)),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "check-then-delete",
        "F04",
        "GET followed by DEL is not atomic, so the lock can change hands after the owner check",
        title="Check-then-act release with GET and DEL",
        buggy=lock_worker(lambda me: CheckThenDelete(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "getdel-then-compare",
        "F04",
        "GETDEL deletes the lock before the owner check",
        title="GETDEL before the owner check",
        # `free` replaces the release script.
        buggy=raw_lock_worker(free=lambda me, token: me.redis.getdel(KEY) == token),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        mutants={"without the owner check": without_owner_check},
    ),
    Case(
        "watch-without-multi",
        "F04",
        "WATCH without MULTI does not protect the DEL",
        title="WATCH without MULTI",
        buggy=watch_release_worker(multi=False),
        fixed=watch_release_worker(),
        check=only_owner,
        danger=on_reply("the lock changed hands after the comparison", "EXEC", reply=None),
        mutants={"without WATCH": watch_release_worker(watch=False)},
    ),
    Case(
        "force-release",
        "F04",
        "a `finally` block deletes the lock even if the worker never acquired it",
        title="Release after a failed acquire",
        buggy=delete_in_finally,
        fixed=correct_worker,
        check=only_owner,
        danger=lock_contended,
        pauses=0,
        mutants={"deletes the lock before retrying": delete_and_retry},
    ),
    Case(
        "one-object-two-threads",
        "F40",
        "two threads share one lock object, and therefore one token",
        title="Lock object shared between threads",
        buggy=lock_worker(
            lambda me: CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=lambda: "lock object 1")
        ),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
        mutants={
            "a token for each object": raw_lock_worker(token=lambda me: "lock object 1"),
            "without the owner check": without_owner_check,
        },
    ),
    Case(
        "token-from-before-the-fork",
        "F40",
        "a random generator seeded before a fork gives both processes the same token",
        title="Same random token after a fork",
        buggy=raw_lock_worker(token=token_seeded_before_fork),
        fixed=correct_worker,
        check=only_owner,
        danger=late_release,
    ),
)
