"""Workers and building blocks shared by the catalogue's cases.

A worker is a function of `me`, the handle through which it reaches Redis and the other stores.
"""

from collections.abc import Callable
from typing import Any

from lockcourse.locks import (
    COMPARE_AND_DELETE,
    Acquired,
    Busy,
    CompareAndDelete,
    FencedLease,
    Lock,
    TokenAwareAcquire,
    Unknown,
)
from locklab.engine.runtime.handles import Me

KEY, TTL_MS = "lock", 100
Worker = Callable[[Me], Any]
#: A deliberately unsafe release script, which omits the owner check.
UNCONDITIONAL_DELETE = "-- delete\nreturn redis.call('DEL', KEYS[1])\n"


def lease_lock(me: Me) -> CompareAndDelete:
    """Create a correct lock: SET NX PX with a unique token, and atomic compare-and-delete."""
    return CompareAndDelete(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)


def lock_worker(
    make: Callable[[Me], Lock], work: Callable[[Me], object] = lambda me: me.redis.incr("work")
) -> Worker:
    """Build a worker that runs `work` under the lock that `make` creates, without retrying."""

    def hold(me: Me) -> str:
        lock = make(me)
        result = lock.acquire()
        if not isinstance(result, Acquired):
            return "busy" if isinstance(result, Busy) else "unknown"
        with me.critical_section():
            work(me)
        lock.release(result.grant)
        return "done"

    return hold


def raw_lock_worker(
    *,
    nx: bool = True,
    ttl_ms: int | None = TTL_MS,
    token: Callable[[Me], str] = lambda me: me.token(),
    script: str = COMPARE_AND_DELETE,
    free: Callable[[Me, str], object] | None = None,
) -> Worker:
    """Build the correct worker from raw commands, so that safeguards can be removed.

    Args:
        free: a function of (me, token) that releases the lock in place of `script`.
    """

    def hold(me: Me) -> str:
        owner_token = token(me)
        if not me.redis.set(KEY, owner_token, nx=nx, px=ttl_ms):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        if free is None:
            me.redis.eval(script, 1, KEY, owner_token)
        else:
            free(me, owner_token)
        return "done"

    return hold


#: The correct worker, and three mutants that each lack one safeguard.
correct_worker = lock_worker(lease_lock)
without_nx = raw_lock_worker(nx=False)
without_px = raw_lock_worker(ttl_ms=None)
without_owner_check = raw_lock_worker(script=UNCONDITIONAL_DELETE)


def release(me: Me, token: str) -> bool:
    """Release with compare-and-delete. Return whether the worker still held the lock."""
    return bool(me.redis.eval(COMPARE_AND_DELETE, 1, KEY, token))


# -- fencing tokens -------------------------------------------------------------------------------

COUNTER = "fence"


def fenced_lock(me: Me) -> FencedLease:
    """Create a correct lock that issues a fencing token with each acquisition."""
    return FencedLease(me.redis, KEY, counter=COUNTER, ttl_ms=TTL_MS, token=me.token)


def acquire_with_retry(me: Me, lock: TokenAwareAcquire) -> Any:
    """Acquire the lock, retrying once after a timeout. Return the grant, or None on failure."""
    result = lock.acquire()
    if isinstance(result, Unknown):
        result = lock.acquire(again=result)
    if not isinstance(result, Acquired):
        return None
    me.event("granted", number=result.grant.fence)
    return result.grant


def write(me: Me, row: str, value: Any, fence: int) -> bool:
    """Write to a row with a fencing token. Report and return whether the write was accepted."""
    accepted = getattr(me.shared, row).write(value, fence)
    me.event("accepted" if accepted else "refused", resource=row, number=fence)
    return bool(accepted)


def storage_writer(row: str) -> Worker:
    """Build a worker that acquires the lock, makes a fenced write to `row` and releases it."""

    def hold(me: Me) -> str:
        lock = fenced_lock(me)
        grant = acquire_with_retry(me, lock)
        if grant is None:
            return "busy"
        accepted = write(me, row, me.name, grant.fence)
        lock.release(grant)
        return "done" if accepted else "refused"

    return hold
