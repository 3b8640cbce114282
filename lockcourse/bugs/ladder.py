"""Scenarios for testing the locks in `lockcourse.locks` against real servers.

Those locks form a "ladder", in which each rung adds a safeguard to the previous one.
`locklab.servers.verified_on(RUNGS)` replays the scenarios and compares the results with the model.
"""

from collections.abc import Callable
from typing import Any

from lockcourse import locks
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import fenced_row

LockFactory = Callable[[Me], Any]
#: A scenario: (worker, setup, schedules to replay).
Rung = tuple[Callable[[Me], Any], Callable[[Lab], None], tuple[str, ...]]

TTL_MS = 100


def on(server: str) -> Callable[[Lab], None]:
    """Return a setup function that selects the simulated server version, such as "redis 7"."""

    def setup(lab: Lab) -> None:
        lab.server = server

    return setup


def lock_worker(factory: LockFactory) -> Callable[[Me], str]:
    """Build a worker that acquires the lock, renews it if supported, works and releases it."""

    def worker(me: Me) -> str:
        lock = factory(me)
        result = lock.acquire()
        if isinstance(result, locks.Unknown) and result.request:
            result = lock.acquire(again=result)
        if not isinstance(result, locks.Acquired):
            return type(result).__name__
        grant = result.grant
        if isinstance(lock, locks.OwnerCheckedRenewal):
            renewal = lock.renew(grant)
            if not isinstance(renewal, locks.Renewed):
                return type(renewal).__name__
            me.event("renewed")
            grant = renewal.grant
        with me.critical_section():
            me.redis.incr("work")
        return type(lock.release(grant)).__name__

    return worker


def setup_fenced_row(lab: Lab) -> None:
    """Set up Redis 7 and a database row that rejects stale fencing tokens."""
    on("redis 7")(lab)
    lab.shared.row = fenced_row("nobody")


def fenced_worker(me: Me) -> str:
    """Acquire the lock, write to the row with the fencing token, and release the lock."""
    lock = locks.FencedLease(me.redis, "lock", counter="fence", ttl_ms=TTL_MS, token=me.token)
    result = lock.acquire()
    if isinstance(result, locks.Unknown):
        result = lock.acquire(again=result)
    if not isinstance(result, locks.Acquired):
        return type(result).__name__
    fence = result.grant.fence
    me.event("granted", number=fence)
    with me.critical_section():
        accepted = me.shared.row.write(me.name, fence)
        me.event("accepted" if accepted else "refused", resource="row", number=fence)
    released = type(lock.release(result.grant)).__name__
    return released if accepted else "refused"


def renewing_worker(me: Me) -> str:
    """Work in three stages, renewing the lease between them. Stop if the lease is lost."""
    lock = locks.OwnerCheckedRenewal(me.redis, "lock", ttl_ms=TTL_MS, token=me.token)
    result = lock.acquire()
    if not isinstance(result, locks.Acquired):
        return type(result).__name__
    work = locks.Held(lock, result.grant)
    try:
        for _ in range(3):
            work.go_on()
            me.work(0.04)
    except locks.LeaseLost:
        return "LeaseLost"
    return type(lock.release(work.grant)).__name__


def _lock_released_by(method: locks.ReleaseBy) -> LockFactory:
    return lambda me: locks.CompareAndDelete(me.redis, "lock", ttl_ms=TTL_MS, release_by=method)


def _lock_renewed_by(method: locks.RenewBy) -> LockFactory:
    return lambda me: locks.OwnerCheckedRenewal(me.redis, "lock", ttl_ms=TTL_MS, renew_by=method)


def _token_aware_lock(me: Me) -> locks.TokenAwareAcquire:
    return locks.TokenAwareAcquire(me.redis, "lock", ttl_ms=TTL_MS)


#: In a schedule, a letter runs that worker's next command and "t" advances time. "?" marks a lost
#: reply, and "~" a lost request.
_RELEASE_SCHEDULES = ("A A A B B B", "A B A A", "A A t B A B B", "A A A? B B B")
_ACQUIRE_SCHEDULES = ("A? A A A B B B", "A~ A A A B B B", "A? B A A A", "A? t B B A B")
_FENCING_SCHEDULES = (
    "A A A B B B",
    "A t B B A B A",
    "A? A A B A",
    "A t A B B A B",
    "A t B A A? B B",
)
_STAGED_WORK_SCHEDULES = (
    "A t A t A t A B",
    "A t t A B",
    "A B t A~ t A t A",
    "A t t B A B t B t B t B",
)
_RENEWAL_SCHEDULES = ("A A A A B B B B", "A t A B B B B", "A t B A B B B", "A A? B")
RUNGS: dict[str, Rung] = {
    "release by script": (lock_worker(_lock_released_by("lua")), on("redis 7"), _RELEASE_SCHEDULES),
    "release by DELEX": (
        lock_worker(_lock_released_by("delex")),
        on("redis 8.4"),
        _RELEASE_SCHEDULES,
    ),
    "release by DELIFEQ": (
        lock_worker(_lock_released_by("delifeq")),
        on("valkey 9"),
        _RELEASE_SCHEDULES,
    ),
    "acquire with GET": (lock_worker(_token_aware_lock), on("redis 7"), _ACQUIRE_SCHEDULES),
    "renewal by script": (lock_worker(_lock_renewed_by("lua")), on("redis 7"), _RENEWAL_SCHEDULES),
    "renewal by SET IFEQ": (
        lock_worker(_lock_renewed_by("set ifeq")),
        on("valkey 8.1"),
        _RENEWAL_SCHEDULES,
    ),
    "renewal by the work": (renewing_worker, on("redis 7"), _STAGED_WORK_SCHEDULES),
    "lock and number": (fenced_worker, setup_fenced_row, _FENCING_SCHEDULES),
}
