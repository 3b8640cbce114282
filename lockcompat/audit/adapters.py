"""Wrap a user's lock functions or lock factory in a worker and audit it."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any

from lockcompat.audit.report import AuditReport, audit_worker
from lockcourse.bugs.workers import Worker
from locklab.engine.model.errors import LabkitError

USAGE = (
    "audit_lock(acquire, release): acquire(redis) returns a token, or None if the lock is busy, "
    "and release(redis, token) releases it. Alternatively, call audit_lock(factory), where "
    "factory(redis) returns an object with acquire() and release(), such as redis.lock(...)."
)


def audit_lock(
    acquire: Callable[..., Any],
    release: Callable[..., Any] | None = None,
    renew: Callable[..., Any] | None = None,
) -> AuditReport:
    """Check your lock against the applicable catalogue cases and return a report.

    The lock must use the client that it is given, the key "lock" and a TTL of about 100 ms.

    Args:
        acquire: takes a redis-py client and returns an owner token, or None if the lock is busy. If
            this is the only argument, it must return an object with acquire() and release().
        release: takes the client and the token.
        renew: takes the client and the token, and is called halfway through the work. It should set
            a longer TTL, such as 200 ms, so that extending another worker's lock is detectable.

    Raises:
        LabkitError: if a function does not accept these arguments.
    """
    for name, function, count in (
        ("acquire", acquire, 1),
        ("release", release, 2),
        ("renew", renew, 2),
    ):
        if function is not None and not _accepts_arguments(function, count):
            raise LabkitError(
                f"{name}={function!r} cannot be called with {count} arguments. {USAGE}"
            )
    if release is None:
        return audit_worker(_worker_from_factory(acquire))
    return audit_worker(_worker_from_functions(acquire, release, renew), renews=renew is not None)


def _accepts_arguments(function: Any, count: int) -> bool:
    if not callable(function):
        return False
    try:
        inspect.signature(function).bind(*range(count))
    except TypeError:
        return False
    except ValueError:  # some built-in functions have no signature
        return True
    return True


def _worker_from_functions(
    acquire: Callable[[Any], Any],
    release: Callable[[Any, Any], Any],
    renew: Callable[[Any, Any], Any] | None,
) -> Worker:
    def your_lock(me: Any) -> str:
        token = acquire(me.redis)
        if not token:
            return "busy"
        try:
            with me.critical_section():
                me.redis.incr("work")
                if renew is not None:
                    renew(me.redis, token)
                    me.redis.incr("work")
        finally:
            release(me.redis, token)
        return "done"

    return your_lock


def _worker_from_factory(factory: Callable[[Any], Any]) -> Worker:
    def your_lock(me: Any) -> str:
        lock = factory(me.redis)
        for name in ("acquire", "release"):
            if not callable(getattr(lock, name, None)):
                raise LabkitError(
                    f"Your function returns {type(lock).__name__}, which has no {name}(). {USAGE}"
                )
        if not lock.acquire():
            return "busy"
        try:
            with me.critical_section():
                me.redis.incr("work")
        finally:
            lock.release()
        return "done"

    return your_lock
