"""Bugs in error handling that leak a lock or mask the original exception (F41).

The errors come from the critical section itself, from an expired lease, or from an injected fault
that drops a Redis request or reply.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from typing import Any

import redis

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    BodyFailed,
    body_error_survives,
    body_raised,
    lock_is_released,
    on_timeout_while_locked,
    overrun,
)
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, release
from lockcourse.locks import Acquired, CompareAndDelete, Unknown
from locklab.engine.invariants.builtin import no_self_deadlock
from locklab.engine.invariants.vacuity import worker_failure
from locklab.engine.runtime.handles import Me

# -- both the body and the release fail -----------------------------------------------------------


def failing_worker(lock_context: Callable[[Me], AbstractContextManager[Any]]) -> Worker:
    """Build a worker that raises `BodyFailed` inside the context manager `lock_context(me)`."""

    def worker(me: Me) -> None:
        with lock_context(me), me.critical_section():
            me.redis.incr("work")
            raise BodyFailed("no such account")

    return worker


@contextmanager
def lock_preserving_error(me: Me) -> Iterator[None]:
    """Hold the lock. If both the body and the release fail, raise the body's error with a note."""
    lock = redis_lock(me)
    if not lock.acquire():
        raise redis.exceptions.LockError("busy")
    try:
        yield
    except BaseException as error:
        try:
            lock.release()
        except redis.RedisError as release_error:
            error.add_note(f"Releasing the lock also failed: {release_error}")
        raise
    lock.release()


def redis_lock(me: Me, **settings: Any) -> Any:
    """Create a non-blocking redis-py lock."""
    return me.redis.lock(KEY, timeout=TTL_MS / 1000, blocking=False, **settings)


@contextmanager
def lock_released_in_finally(me: Me) -> Iterator[None]:
    """Hold the lock. An error from the release replaces any error from the body."""
    lock = redis_lock(me)
    if not lock.acquire():
        raise redis.exceptions.LockError("busy")
    try:
        yield
    finally:
        lock.release()


# -- an error between acquiring the lock and entering the try block -------------------------------


def missing_setting_worker(*, inside_try: bool, releases: bool = True) -> Worker:
    """Build a worker that acquires the lock and then fails to parse a missing setting.

    `inside_try` says whether it fails inside the `try` block, and `releases` whether the `finally`
    block releases the lock.
    """

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True, px=TTL_MS):
            return "busy"
        if not inside_try:
            int(me.redis.get("limit"))
        try:
            with me.critical_section():
                int(me.redis.get("limit"))
        finally:
            if releases:
                release(me, token)
        return "done"

    return worker


# -- the release times out ------------------------------------------------------------------------


class TokenDroppingLock:
    """A lock that discards its token before the release is confirmed, as some libraries do."""

    def __init__(self, me: Me) -> None:
        self._lock = CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
        self._acquisition: Any = None

    def acquire(self) -> bool:
        self._acquisition = self._lock.acquire()
        return isinstance(self._acquisition, Acquired)

    def release(self) -> bool:
        """Try to release the lock, and return whether the server replied."""
        acquisition, self._acquisition = self._acquisition, None
        return acquisition is not None and not isinstance(
            self._lock.release(acquisition.grant), Unknown
        )


class TokenKeepingLock(TokenDroppingLock):
    """A lock that keeps its token, so that a release can be retried."""

    def release(self) -> bool:
        return not isinstance(self._lock.release(self._acquisition.grant), Unknown)


def release_retry_worker(make_lock: Callable[[Me], TokenDroppingLock], attempts: int = 2) -> Worker:
    """Build a worker that tries to release up to `attempts` times, until it gets a reply."""

    def worker(me: Me) -> str:
        lock = make_lock(me)
        if not lock.acquire():
            return "busy"
        with me.critical_section():
            me.note("works")
        for _ in range(attempts):
            if lock.release():
                return "done"
        return "not released"

    return worker


# -- the acquisition times out --------------------------------------------------------------------


def acquire_retry_worker(*, read_back: bool, same_token: bool = True) -> Worker:
    """Build a worker that retries SET NX after a timeout.

    With `read_back`, it first checks whether the timed-out request acquired the lock.
    """

    def worker(me: Me) -> str:
        token = me.token()
        try:
            acquired = me.redis.set(KEY, token, nx=True, px=TTL_MS)
        except redis.TimeoutError:
            token = token if same_token else me.token()
            acquired = read_back and me.redis.get(KEY) == token
            acquired = acquired or me.redis.set(KEY, token, nx=True, px=TTL_MS)
        if not acquired:
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        release(me, token)
        return "done"

    return worker


released_after_error = replace(
    lock_is_released,
    name="The lock is released after an error in the critical section",
    needs=(worker_failure,),
)


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "lost-lease-hides-the-error",
        "F41",
        "leaving the `with` block after the lease expired raises an error that masks the original",
        title="Lost-lease error masks the original exception",
        buggy=failing_worker(redis_lock),
        fixed=failing_worker(lock_preserving_error),
        check=body_error_survives,
        danger=overrun,
        mutants={"release in finally": failing_worker(lock_released_in_finally)},
    ),
    Case(
        "no-answer-hides-the-error",
        "F41",
        "the release times out, and the timeout masks the original error",
        title="Release timeout masks the original exception",
        buggy=failing_worker(redis_lock),
        fixed=failing_worker(lock_preserving_error),
        faults="?~",
        pauses=0,
        check=body_error_survives,
        danger=on_timeout_while_locked("a release timed out while the lock was held", "EVAL"),
        mutants={
            "release in finally": failing_worker(lock_released_in_finally),
            "raise_on_release_error=False alone": failing_worker(
                lambda me: redis_lock(me, raise_on_release_error=False)
            ),
        },
    ),
    Case(
        "error-before-try",
        "F41",
        "an error between acquire() and `try` leaves the lock held until it expires",
        title="Exception between acquire and try",
        buggy=missing_setting_worker(inside_try=False),
        fixed=missing_setting_worker(inside_try=True),
        check=released_after_error,
        danger=body_raised,
        pauses=0,
        mutants={"no release on error": missing_setting_worker(inside_try=True, releases=False)},
    ),
    Case(
        "token-forgotten-too-early",
        "F41",
        "the token is discarded before the release is confirmed, so the release cannot be retried",
        title="Token discarded before the release is confirmed",
        buggy=release_retry_worker(TokenDroppingLock),
        fixed=release_retry_worker(TokenKeepingLock),
        faults="~",
        pauses=0,
        check=lock_is_released,
        danger=on_timeout_while_locked("a release request was lost", "EVAL"),
        mutants={"without a retry": release_retry_worker(TokenKeepingLock, attempts=1)},
    ),
    Case(
        "lost-reply-repeated",
        "F41",
        "acquire() times out after setting the lock, and that lock then blocks the retry",
        title="Retry blocked by its own timed-out acquire",
        buggy=acquire_retry_worker(read_back=False),
        fixed=acquire_retry_worker(read_back=True),
        faults="?",
        pauses=0,
        check=no_self_deadlock.on(KEY),
        danger=on_timeout_while_locked("the reply to an acquisition was lost", "SET"),
        mutants={
            "a new token for the retry": acquire_retry_worker(read_back=True, same_token=False)
        },
    ),
)
