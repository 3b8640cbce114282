"""Bugs in handling a lock request that times out, and so may or may not have been executed.

Covers timeouts on acquisition (F14), automatic client retries (F15), timeouts on renewal and
release (F16), and a request that arrives after its cancellation (F17). The locks from
`lockcourse.locks` and from redis-py run unmodified.
"""

import contextlib
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import redis

from lockcourse.bugs.case import Case
from lockcourse.bugs.redis_py import locked
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import (
    lock_is_released,
    no_false_alarm,
    on_delayed_request,
    on_timeout,
    on_timeout_while_locked,
    trusted_lease_is_held,
)
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, lock_worker, release
from lockcourse.locks import (
    Acquired,
    Acquisition,
    Busy,
    CompareAndDelete,
    Grant,
    NotOwner,
    OwnerCheckedRenewal,
    Renewed,
    TokenAwareAcquire,
    Unknown,
)
from locklab.engine.invariants.builtin import (
    Danger,
    freed_after_crash,
    mutual_exclusion,
    no_self_deadlock,
)
from locklab.engine.model import schedule
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.search.state_space import Transition

#: Longer than redis-py's default timeout (5 s since version 8), so the lease survives a lost reply.
LONG_TTL_MS = 20_000

# -- F14: the acquisition times out ---------------------------------------------------------------

TimeoutHandler = Callable[[TokenAwareAcquire, Unknown], Acquisition]


def acquiring_worker(on_timeout: TimeoutHandler) -> Worker:
    """Build a worker that lets `on_timeout` decide the result of a timed-out acquisition."""

    def worker(me: Me) -> str:
        lock = TokenAwareAcquire(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if isinstance(acquisition, Unknown):
            acquisition = on_timeout(lock, acquisition)
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            me.work(0.01)
        lock.release(acquisition.grant)
        return "done"

    return worker


def assume_busy(lock: TokenAwareAcquire, unknown: Unknown) -> Acquisition:
    return Busy()


def assume_acquired(lock: TokenAwareAcquire, unknown: Unknown) -> Acquisition:
    assert unknown.request is not None
    return Acquired(Grant(KEY, unknown.request.token, unknown.request.sent_at, TTL_MS))


def retry_with_same_token(lock: TokenAwareAcquire, unknown: Unknown) -> Acquisition:
    """Retry with the same token, which recognizes a lock that the first request acquired."""
    return lock.acquire(again=unknown)


def retry_with_new_token(lock: TokenAwareAcquire, unknown: Unknown) -> Acquisition:
    """Retry with a new token, which is blocked by a lock that the first request acquired."""
    return lock.acquire()


def redis_py_worker(*, own_token: bool) -> Worker:
    """Build a worker that tries to release redis-py's lock after `acquire()` times out.

    The lock object does not store its token when `acquire()` raises, so the release works only with
    `own_token`, where the worker supplies the token itself.
    """

    def worker(me: Me) -> str:
        lock = me.redis.lock(KEY, timeout=TTL_MS / 1000, blocking=False)
        token = me.token()
        try:
            acquired = lock.acquire(token=token if own_token else None)
        except redis.TimeoutError:
            if own_token:
                release(me, token)
            else:
                with contextlib.suppress(redis.exceptions.LockError):
                    lock.release()
            return "unknown"
        if not acquired:
            return "busy"
        with me.critical_section():
            me.work(0.01)
        lock.release()
        return "done"

    return worker


# -- F15: the client retries automatically --------------------------------------------------------


def _is_resend(transition: Transition, lost_replies: Any) -> bool:
    """Return whether this step repeats a command whose reply was lost."""
    command = transition.command
    executed = command is not None and transition.move.kind == schedule.RUN
    return executed and (transition.move.worker, command.argvs) in lost_replies  # type: ignore[union-attr]


def _track_lost_replies(lost_replies: Any, transition: Transition) -> Any:
    """Collect a (worker, command words) pair for each command whose reply was lost."""
    if transition.move.kind == schedule.LOST_REPLY and transition.command is not None:
        return lost_replies | {(transition.move.worker, transition.command.argvs)}
    return lost_replies


sent_twice = Danger(
    "a request was resent after its reply was lost", _is_resend, _track_lost_replies
)

# Unlike `me.redis`, `me.client()` keeps redis-py's automatic retries.
redis_py_with_retries = locked(client=True, timeout=LONG_TTL_MS / 1000, blocking=False)
token_aware_with_retries = lock_worker(
    lambda me: TokenAwareAcquire(me.client(), KEY, ttl_ms=LONG_TTL_MS, token=me.token)
)
plain_set_nx_with_retries = lock_worker(
    lambda me: CompareAndDelete(me.client(), KEY, ttl_ms=LONG_TTL_MS, token=me.token)
)


def release_with_client_retries(me: Me) -> str:
    """Use redis-py's lock and retrying client, and report `LockNotOwnedError` as a lost lease."""
    lock = me.client().lock(KEY, timeout=LONG_TTL_MS / 1000, blocking=False)
    if not lock.acquire(token=me.token()):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    try:
        lock.release()
    except redis.exceptions.LockNotOwnedError:
        me.event("lost")
    return "done"


def release_retry_worker(
    *, alarm_after_retry: bool = False, client_retries: bool = False
) -> Worker:
    """Build a worker that retries a timed-out release itself.

    "Not owner" on the retry may mean that the first release succeeded, so the worker reports it as
    a loss only with `alarm_after_retry`. With `client_retries`, the Redis client retries without
    the worker's knowledge.
    """

    def worker(me: Me) -> str:
        client = me.client() if client_retries else me.redis
        lock = CompareAndDelete(client, KEY, ttl_ms=LONG_TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        released, retried = lock.release(acquisition.grant), False
        if isinstance(released, Unknown):
            released, retried = lock.release(acquisition.grant), True
        if isinstance(released, NotOwner) and (alarm_after_retry or not retried):
            me.event("lost")
        return "done"

    return worker


def visit_counter(count: Callable[[Any, str], Any]) -> Worker:
    """Build a worker that calls `count(client, visit_id)` with a client that retries on timeout."""

    def visit(me: Me) -> str:
        count(me.client(), me.token())
        return "counted"

    return visit


def each_visit_counted_once(lab: Lab) -> str | None:
    """The stored count equals the number of visits."""
    visits = sum(result == "counted" for result in lab.returned.values())
    counted = int(lab.redis.get("visits") or 0) + lab.redis.scard("visitors")
    return None if counted == visits else f"{counted} visits were counted instead of {visits}"


count_with_incr = visit_counter(lambda client, visit_id: client.incr("visits"))
count_with_sadd = visit_counter(lambda client, visit_id: client.sadd("visitors", visit_id))

# -- F16: a renewal or release times out ----------------------------------------------------------

#: Renews the lease and updates a counter in its value, so a retry no longer matches the value.
RENEW_WITH_COUNTER = """\
-- compare, count and renew
if redis.call("GET", KEYS[1]) == ARGV[1] then
    redis.call("SET", KEYS[1], ARGV[2], "PX", ARGV[3])
    return 1
end
return 0
"""


def heartbeat_worker(still_owner: Callable[[Any, str], bool]) -> Worker:
    """Build a worker whose renewal changes the lock's value and is retried after a timeout.

    If the renewal is rejected, `still_owner(client, new_value)` decides whether the lease is held.
    """

    def worker(me: Me) -> str:
        token = me.token()
        old_value, new_value = f"{token} beat 1", f"{token} beat 2"
        if not me.redis.set(KEY, old_value, nx=True, px=TTL_MS):
            return "busy"
        renew_args = (RENEW_WITH_COUNTER, 1, KEY, old_value, new_value, TTL_MS)
        try:
            renewed = me.redis.eval(*renew_args)
        except redis.TimeoutError:
            renewed = me.redis.eval(*renew_args)
        if not renewed and not still_owner(me.redis, new_value):
            me.event("lost")
            return "lost"
        me.event("valid")
        with me.critical_section():
            me.note("works")
        release(me, new_value)
        return "done"

    return worker


treat_rejection_as_loss = heartbeat_worker(lambda client, value: False)
verify_lock_value = heartbeat_worker(lambda client, value: client.get(KEY) == value)
verify_lock_exists = heartbeat_worker(lambda client, value: client.get(KEY) is not None)


def renewing_worker(*, assumes_renewed: bool = False, checks_clock: bool = True) -> Worker:
    """Build a worker that renews a 100 ms lease between two 60 ms chunks of work.

    With `assumes_renewed`, it treats a failed renewal as successful instead of retrying. With
    `checks_clock`, it checks the remaining lease time at the end.
    """

    def worker(me: Me) -> str:
        lock = OwnerCheckedRenewal(me.redis, KEY, ttl_ms=TTL_MS, token=me.token)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        grant = acquisition.grant
        me.work(0.06)
        renewal = lock.renew(grant)
        if isinstance(renewal, Unknown) and not assumes_renewed:
            renewal = lock.renew(grant)
        if isinstance(renewal, Renewed):
            grant = renewal.grant
        elif assumes_renewed:
            grant = replace(grant, sent_at=grant.sent_at + 0.06)
        me.work(0.06)
        if checks_clock and grant.remaining_ms() <= 0:
            return "lost"
        me.event("valid")
        lock.release(grant)
        return "done"

    return worker


def no_ttl_worker(*, keeps_token: bool, tries: int = 2) -> Worker:
    """Build a worker whose lock has no TTL, so that a lost release must be retried.

    A lock that discards its token before sending the release cannot retry. redis-py's lock had
    this problem up to version 8.1.
    """

    def worker(me: Me) -> str:
        token = me.token()
        if not me.redis.set(KEY, token, nx=True):
            return "busy"
        with me.critical_section():
            me.note("works")
        for _ in range(tries):
            try:
                release(me, token)
                return "done"
            except redis.TimeoutError:
                if not keeps_token:
                    break  # The release cannot be retried without the token.
        return "not released"

    return worker


# -- F17: a request that arrives after its own cancellation ---------------------------------------


def canceller_and_waiter(ttl_ms: int | None) -> dict[str, Worker]:
    """Build A, which releases after its acquisition times out, and B, which tries three times."""

    def canceller(me: Me) -> str:
        token = me.token()
        try:
            acquired = me.redis.set(KEY, token, nx=True, px=ttl_ms)
        except redis.TimeoutError:
            release(me, token)
            return "gave up"
        if acquired:
            with contextlib.suppress(redis.TimeoutError):
                release(me, token)
            release(me, token)
        return "done" if acquired else "busy"

    def waiter(me: Me) -> str:
        token = me.token()
        for attempt in range(3):
            if attempt:
                me.sleep(0.06)
            if me.redis.set(KEY, token, nx=True, px=TTL_MS):
                with me.critical_section():
                    me.redis.incr("work")
                release(me, token)
                return "done"
        return "gave up"

    return {"A": canceller, "B": waiter}


def waiter_acquires_lock(lab: Lab) -> str | None:
    """B acquires the lock. Assumes that no worker needs it for long."""
    holder = lab.redis.get(KEY)
    if lab.returned.get("B") == "gave up":
        return f"B gave up waiting for an orphaned lock with token {holder!s}"
    return None


# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "silence-taken-for-no",
        "F14",
        'a timeout is treated as "busy", but the request succeeded and leaves an orphaned lock',
        title="Acquire timeout treated as a busy lock",
        buggy=acquiring_worker(assume_busy),
        fixed=acquiring_worker(retry_with_same_token),
        faults="?",
        pauses=0,
        check=lock_is_released,
        danger=on_timeout_while_locked("the lock was acquired but the reply was lost", "SET"),
        mutants={"a new token for the retry": acquiring_worker(retry_with_new_token)},
    ),
    Case(
        "silence-taken-for-yes",
        "F14",
        "a timeout is treated as success, but the request was lost, so two workers enter",
        title="Acquire timeout treated as success",
        buggy=acquiring_worker(assume_acquired),
        fixed=acquiring_worker(retry_with_same_token),
        faults="~",
        pauses=0,
        check=mutual_exclusion,
        danger=on_timeout("an acquire request was lost", "SET"),
    ),
    Case(
        "object-without-its-token",
        "F14",
        "redis-py's acquire() times out, and the lock object has no token to release the lock with",
        title="No token to release with after a timeout",
        buggy=redis_py_worker(own_token=False),
        fixed=redis_py_worker(own_token=True),
        faults="?",
        pauses=0,
        check=lock_is_released,
        danger=on_timeout_while_locked("the lock was acquired but the reply was lost", "SET"),
    ),
    Case(
        "client-meets-its-own-lock",
        "F15",
        "the client automatically retries SET NX and is blocked by its own lock",
        title="Automatic retry of SET NX finds its own lock",
        buggy=redis_py_with_retries,
        fixed=token_aware_with_retries,
        faults="?",
        pauses=0,
        check=no_self_deadlock.on(KEY),
        danger=sent_twice,
        mutants={"without GET": plain_set_nx_with_retries},
    ),
    Case(
        "client-releases-twice",
        "F15",
        "the client automatically retries a successful release, which causes a false alarm",
        title="Automatic retry of a release raises a false alarm",
        buggy=release_with_client_retries,
        fixed=release_retry_worker(),
        faults="?",
        pauses=0,
        check=no_false_alarm,
        danger=sent_twice,
        mutants={
            "the client retries automatically": release_retry_worker(client_retries=True),
            "raises an alarm after a retry": release_retry_worker(alarm_after_retry=True),
        },
    ),
    Case(
        "client-counts-twice",
        "F15",
        "the client automatically retries INCR, so one visit is counted twice",
        title="Automatic retry of INCR counts twice",
        buggy=count_with_incr,
        fixed=count_with_sadd,
        faults="?",
        pauses=0,
        check=each_visit_counted_once,
        danger=sent_twice,
    ),
    Case(
        "renewal-meets-its-own-value",
        "F16",
        "a retried renewal finds the value that its first attempt wrote, and reports a lost lease",
        title="Retried renewal mistaken for a lost lease",
        buggy=treat_rejection_as_loss,
        fixed=verify_lock_value,
        faults="?",
        check=[no_false_alarm, trusted_lease_is_held],
        danger=on_timeout_while_locked("a renewal was executed but its reply was lost", "EVAL"),
        mutants={"without checking the owner": verify_lock_exists},
    ),
    Case(
        "silence-taken-for-a-renewal",
        "F16",
        "a timed-out renewal is treated as success, so the holder relies on an expired lease",
        title="Renewal timeout treated as success",
        buggy=renewing_worker(assumes_renewed=True),
        fixed=renewing_worker(),
        faults="~",
        check=trusted_lease_is_held,
        danger=on_timeout("a renewal or release request was lost", "EVAL"),
        mutants={"without checking the clock": renewing_worker(checks_clock=False)},
    ),
    Case(
        "release-forgets-its-token",
        "F16",
        "the token is discarded before the release is confirmed, and the lock has no TTL",
        title="Unconfirmed release of a lock without a TTL",
        buggy=no_ttl_worker(keeps_token=False),
        fixed=no_ttl_worker(keeps_token=True),
        faults="~",
        pauses=0,
        check=freed_after_crash.on(KEY),
        danger=on_timeout_while_locked("a release request was lost", "EVAL"),
        mutants={"without a retry": no_ttl_worker(keeps_token=True, tries=1)},
    ),
    Case(
        "ghost-without-an-end",
        "F17",
        "a delayed request arrives after its cancellation and sets a lock that never expires",
        title="Delayed acquire leaves a permanent lock",
        buggy=canceller_and_waiter(None),
        fixed=canceller_and_waiter(TTL_MS),
        faults="~^",
        pauses=0,
        check=waiter_acquires_lock,
        danger=on_delayed_request("a delayed request acquired the lock", b"OK"),
        mutants={"a lease longer than the wait": canceller_and_waiter(1000)},
    ),
)
