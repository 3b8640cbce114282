"""Bugs in waiting for a busy lock.

Covers metrics that confuse contention with errors (F18), unbounded waits and retries without
backoff or jitter (F42), giving up too early (F44), and lost wakeups (F45). Workers report what they
do with `me.event`, and the invariants here rely on those events.
"""

import time
from collections.abc import Callable, Iterator
from typing import Any

import redis

from lockcourse.bugs.case import Case
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import crashed_holding, late_release, lock_contended, reported_events
from lockcourse.bugs.workers import KEY, TTL_MS, Worker, lease_lock, lock_worker
from lockcourse.locks import Acquired, Acquisition, Busy, NotOwner
from lockcourse.locks.retries import tries
from locklab.engine.invariants.builtin import Danger, Invariant, every_waiter_ends
from locklab.engine.model import resp, schedule
from locklab.engine.model.commands import CRASHED
from locklab.engine.model.transitions import Transition, found_lock_held
from locklab.engine.runtime.handles import Lab, Me

# -- F18: counting contention and errors separately -----------------------------------------------


def metered_worker(acquire: Callable[[Me], str]) -> Worker:
    """Build a worker that records the result of `acquire(me)` as a metric, in a "counted" event."""

    def worker(me: Me) -> str:
        result = acquire(me)
        me.event("counted", result=result)
        if result == "acquired":
            with me.critical_section():
                me.work(0.01)
        return result

    return worker


def distinguish_busy_from_error(me: Me) -> str:
    result: Acquisition = lease_lock(me).acquire()
    if isinstance(result, Acquired):
        return "acquired"
    return "busy" if isinstance(result, Busy) else "error"


def treat_error_as_busy(me: Me) -> str:
    try:
        acquired = me.redis.set(KEY, me.token(), nx=True, px=TTL_MS)
    except redis.RedisError:
        acquired = None
    return "acquired" if acquired else "busy"


def treat_busy_as_error(me: Me) -> str:
    try:
        if not me.redis.set(KEY, me.token(), nx=True, px=TTL_MS):
            raise RuntimeError("could not get the lock")
    except redis.RedisError, RuntimeError:
        return "error"
    return "acquired"


def release_metered_worker(*, checks_release: bool) -> Worker:
    """Build a worker that records "done", or "lost" if `checks_release` and the release fails."""

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        released = lock.release(acquisition.grant)
        result = "lost" if checks_release and isinstance(released, NotOwner) else "done"
        me.event("counted", result=result)
        return result

    return worker


def _check_metrics(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a "counted" event that contradicts the reply received in the same step."""
    command, move = transition.command, transition.move
    got_reply = transition.reply is not None and move.kind == schedule.RUN
    lock_was_busy = (
        got_reply
        and command is not None
        and found_lock_held(command.argvs[-1], resp.decode(transition.reply or resp.NIL))
    )
    release_rejected = (
        command is not None and command.name == "EVAL" and transition.reply == resp.encode(0)
    )
    for worker, event in reported_events(transition):
        if event.name == "counted" and event["result"] == "done" and release_rejected:
            return state, f"{worker} recorded a success although its lease had expired"
        if event.name == "counted" and event["result"] == "busy" and not lock_was_busy:
            return state, f"{worker} recorded a timeout as a busy lock"
        if event.name == "counted" and event["result"] == "error" and lock_was_busy:
            return state, f"{worker} recorded a busy lock as an error"
    return state, None


metrics_are_accurate = Invariant("Metrics distinguish a busy lock from an error", _check_metrics)
error_counted = Danger(
    "an error was counted as an error",
    lambda transition: any(
        event.name == "counted" and event["result"] == "error"
        for _, event in reported_events(transition)
    ),
)

# -- F42: no timeout, no backoff, no jitter -------------------------------------------------------


def signalled_worker(wait_s: float) -> Worker:
    """Build a worker that waits up to `wait_s` for the holder's release signal. 0 means forever."""

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if isinstance(acquisition, Busy):
            me.redis.blpop("free", timeout=wait_s)
            acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "gave up"
        with me.critical_section():
            me.redis.incr("work")
        lock.release(acquisition.grant)
        me.redis.rpush("free", "now")
        return "done"

    return worker


def retrying_worker(retry_policy: Callable[[], Iterator[int]]) -> Worker:
    """Build a worker that tries once for each attempt number that `retry_policy()` yields."""

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        for attempt in retry_policy():
            me.event("attempt", is_retry=attempt > 1)
            acquisition = lock.acquire()
            if isinstance(acquisition, Acquired):
                with me.critical_section():
                    me.work(0.06)
                lock.release(acquisition.grant)
                return "done"
        return "gave up"

    return worker


def fixed_delay() -> Iterator[int]:
    """Retry every 40 ms, so that workers that arrive together also retry together."""
    for attempt in (1, 2, 3):
        yield attempt
        time.sleep(0.04)


def no_delay() -> Iterator[int]:
    return iter((1, 2, 3))


def with_jitter() -> Iterator[int]:
    return tries(budget_ms=150)


def _check_retry_spacing(
    invariant: Invariant, attempts: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report a retry without a delay, or more than two workers retrying at the same instant.

    `attempts` holds a (time, worker, is_retry) tuple for each attempt at the current instant.
    """
    now = transition.at_ms
    attempts = frozenset(attempt for attempt in attempts if attempt[0] == now)
    for worker, event in reported_events(transition):
        if event.name == "attempt":
            if any(name == worker for _, name, _ in attempts):
                return attempts, f"{worker} retried without a delay"
            attempts |= {(now, worker, event["is_retry"])}
    retrying = sorted(name for _, name, is_retry in attempts if is_retry)
    if len(retrying) > 2:
        return attempts, f"{', '.join(retrying)} all retried at {now} ms"
    return attempts, None


retries_are_spread_out = Invariant(
    "Retries are delayed and do not all coincide", _check_retry_spacing
)

# -- F44: giving up before the holder can finish --------------------------------------------------


long_job = lock_worker(lease_lock, lambda me: me.work(0.08))


def short_wait_job(*, requeues: bool) -> Worker:
    """Build a job that tries three times in 60 ms, and is then dropped unless it `requeues`."""

    def run(me: Me) -> str:
        lock = lease_lock(me)
        for _ in range(3):
            acquisition = lock.acquire()
            if isinstance(acquisition, Acquired):
                me.redis.incr("work")
                lock.release(acquisition.grant)
                return "done"
            me.sleep(0.02)
        if requeues:
            me.redis.rpush("later", "B's job")
            return "queued"
        return "gave up"

    return run


def no_job_is_dropped(lab: Lab) -> str | None:
    """B's job was either done or requeued."""
    if lab.returned.get("B") in ("done", "queued"):
        return None
    return "B gave up and dropped its job"


def limited_attempts_job(*, busy_is_failure: bool) -> Worker:
    """Build a job that polls for up to 200 ms, and fails permanently after three failures.

    With `busy_is_failure`, finding the lock busy counts as a failure.
    """

    def run(me: Me) -> str:
        lock, failures, deadline = lease_lock(me), 0, me.now() + 0.2
        while failures < 3 and me.now() < deadline:
            acquisition = lock.acquire()
            if isinstance(acquisition, Acquired):
                me.redis.incr("work")
                lock.release(acquisition.grant)
                return "done"
            failures += busy_is_failure or not isinstance(acquisition, Busy)
            me.sleep(0.02)
        return "failed permanently" if failures >= 3 else "queued"

    return run


def no_failure_without_running(lab: Lab) -> str | None:
    """B's job does not fail permanently just because the lock was busy."""
    if lab.returned.get("B") == "failed permanently":
        return "B's job failed permanently without ever running"
    return None


# -- F45: lost wakeups ----------------------------------------------------------------------------


def wait_list_worker(sleeps: str, *, work_s: float = 0) -> Worker:
    """Build a worker that joins a wait list if the lock is busy, and wakes one waiter on release.

    It works for `work_s`. `sleeps` says how it waits after joining the list: "at once" sleeps
    without rechecking the lock, "if still busy" rechecks it first, and "while leased" also limits
    the sleep to the lock's remaining TTL. In the first two modes, it sleeps for up to one second.
    """

    def sleep(me: Me) -> None:
        me.redis.rpush("waiters", me.name)
        remaining_ms = 0 if sleeps == "at once" else me.redis.pttl(KEY)
        if remaining_ms < 0:  # The key no longer exists, so the lock is free.
            return
        me.event("sleeps")
        timeout_ms = remaining_ms + 1 if sleeps == "while leased" else 1_000
        me.redis.blpop(f"wake {me.name}", timeout=timeout_ms / 1000)
        me.event("awake")

    def worker(me: Me) -> str:
        lock = lease_lock(me)
        acquisition = lock.acquire()
        if isinstance(acquisition, Busy):
            sleep(me)
            acquisition = lock.acquire()
        if not isinstance(acquisition, Acquired):
            return "gave up"
        with me.critical_section():
            me.work(work_s)
        lock.release(acquisition.grant)
        if (waiter := me.redis.lpop("waiters")) is not None:
            me.redis.rpush(f"wake {waiter}", "now")
        return "done"

    return worker


def abandon_wait(me: Me) -> str:
    """Join the wait list, and give up after 20 ms without leaving the list."""
    me.redis.rpush("waiters", me.name)
    me.redis.blpop(f"wake {me.name}", timeout=0.02)
    return "gave up"


def with_abandoned_wait(sleeps: str) -> dict[str, Worker]:
    worker = wait_list_worker(sleeps, work_s=0.06)
    return {"A": worker, "B": abandon_wait, "C": worker}


def _check_lost_wakeup(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    """Report workers that are still asleep after the lock has been free for more than one TTL.

    `state` holds the time at which the lock became free, and the sleeping workers.
    """
    free_since, asleep = state
    if KEY in transition.after:
        free_since = None
    elif free_since is None:
        free_since = transition.at_ms
    elif asleep and transition.at_ms - free_since > TTL_MS + 1:
        names = " and ".join(sorted(asleep))
        return state, f"the lock has been free since {free_since} ms, but nothing woke {names}"
    for worker, event in reported_events(transition):
        if event.name == "sleeps":
            asleep |= {worker}
        elif event.name == "awake":
            asleep -= {worker}
    return (free_since, asleep), None


no_lost_wakeup = Invariant(
    "No worker sleeps for longer than the TTL while the lock is free",
    _check_lost_wakeup,
    start=(None, frozenset()),
)


def fair_lock_worker(*, skips_expired: bool) -> Worker:
    """Build a worker for a FIFO lock, which is held by the worker at the head of a queue.

    Each worker sets a ticket, a key with a TTL, before it joins the queue. With `skips_expired`,
    waiters remove a head entry whose ticket has expired.
    """

    def worker(me: Me) -> str:
        me.redis.set(f"ticket {me.name}", "here", px=TTL_MS)
        me.redis.rpush("queue", me.name)
        for _ in range(4):
            head = me.redis.lindex("queue", 0)
            if head == me.name:
                break
            if skips_expired and not me.redis.exists(f"ticket {head}"):
                me.redis.lrem("queue", 1, head)
            else:
                me.sleep(0.06)
        else:
            return "gave up"
        me.redis.incr("work")
        me.redis.lrem("queue", 1, me.name)
        return "done"

    return worker


def crashed_waiter_does_not_block(lab: Lab) -> str | None:
    """No worker gives up because a crashed worker is ahead of it in the queue."""
    if CRASHED in lab.outcome.values():
        for name, result in lab.returned.items():
            if result == "gave up":
                return f"{name} gave up waiting behind a crashed worker"
    return None


crashed_in_queue = Danger(
    "a worker crashed in the queue",
    lambda transition: transition.move.kind == schedule.CRASH and "queue" in transition.after,
)

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "outage-counted-as-busy",
        "F18",
        "a timeout is counted as a busy lock, so an outage looks like contention",
        title="Outage counted as contention",
        buggy=metered_worker(treat_error_as_busy),
        fixed=metered_worker(distinguish_busy_from_error),
        faults="~",
        pauses=0,
        check=metrics_are_accurate,
        danger=error_counted,
    ),
    Case(
        "busy-counted-as-error",
        "F18",
        "a busy lock is counted as an error, so normal contention triggers alerts",
        title="Contention counted as an error",
        buggy=metered_worker(treat_busy_as_error),
        fixed=metered_worker(distinguish_busy_from_error),
        pauses=0,
        check=metrics_are_accurate,
        danger=lock_contended,
    ),
    Case(
        "lost-lease-counted-as-done",
        "F18",
        "the result of the release is ignored, so a lost lease is counted as a success",
        title="Lost lease counted as a success",
        buggy=release_metered_worker(checks_release=False),
        fixed=release_metered_worker(checks_release=True),
        check=metrics_are_accurate,
        danger=late_release,
    ),
    Case(
        "waits-without-end",
        "F42",
        "a worker that waits for a release signal blocks forever if the holder crashes",
        title="Waiting without a timeout",
        buggy=signalled_worker(0),
        fixed=signalled_worker(0.12),
        faults="!",
        pauses=0,
        check=every_waiter_ends,
        danger=crashed_holding,
    ),
    Case(
        "asks-without-a-pause",
        "F42",
        "a worker retries a busy lock in a tight loop, without backoff",
        title="Retrying without backoff",
        buggy=retrying_worker(no_delay),
        fixed=retrying_worker(with_jitter),
        pauses=0,
        check=retries_are_spread_out,
        danger=lock_contended,
    ),
    Case(
        "all-ask-at-once",
        "F42",
        "all workers use the same retry delay, so they all retry at the same instant",
        title="Thundering herd: retrying without jitter",
        buggy=retrying_worker(fixed_delay),
        fixed=retrying_worker(with_jitter),
        workers="ABCD",
        pauses=0,
        check=retries_are_spread_out,
        danger=lock_contended,
    ),
    Case(
        "gave-up-and-forgot",
        "F44",
        "a job retries for 60 ms while the lock is held for 80 ms, and is then dropped",
        title="Job dropped after too short a wait",
        buggy={"A": long_job, "B": short_wait_job(requeues=False)},
        fixed={"A": long_job, "B": short_wait_job(requeues=True)},
        pauses=0,
        check=no_job_is_dropped,
        danger=lock_contended,
    ),
    Case(
        "busy-uses-up-the-tries",
        "F44",
        "a busy lock counts as a failed attempt, so a job fails without ever running",
        title="Busy lock uses up a job's attempts",
        buggy={"A": long_job, "B": limited_attempts_job(busy_is_failure=True)},
        fixed={"A": long_job, "B": limited_attempts_job(busy_is_failure=False)},
        pauses=0,
        check=no_failure_without_running,
        danger=lock_contended,
    ),
    Case(
        "signal-before-the-wait",
        "F45",
        "the holder releases the lock just before B joins the wait list, so B is never woken",
        title="Wakeup sent before the wait begins",
        buggy=wait_list_worker("at once"),
        fixed=wait_list_worker("while leased"),
        pauses=0,
        check=no_lost_wakeup,
        danger=lock_contended,
    ),
    Case(
        "no-signal-after-a-crash",
        "F45",
        "the holder crashes, so the waiting worker is never woken",
        title="No wakeup after the holder crashes",
        buggy=wait_list_worker("if still busy"),
        fixed=wait_list_worker("while leased"),
        faults="!",
        pauses=0,
        check=no_lost_wakeup,
        danger=crashed_holding,
    ),
    Case(
        "woke-one-who-had-left",
        "F45",
        "the wakeup goes to B, which has already given up, so C keeps sleeping",
        title="Wakeup sent to a waiter that gave up",
        buggy=with_abandoned_wait("if still busy"),
        fixed=with_abandoned_wait("while leased"),
        workers="ABC",
        pauses=0,
        check=no_lost_wakeup,
        danger=lock_contended,
    ),
    Case(
        "dead-waiter-in-front",
        "F45",
        "a crashed worker at the head of a fair lock's queue blocks every worker behind it",
        title="Crashed waiter blocks a fair lock's queue",
        buggy=fair_lock_worker(skips_expired=False),
        fixed=fair_lock_worker(skips_expired=True),
        faults="!",
        pauses=0,
        check=crashed_waiter_does_not_block,
        danger=crashed_in_queue,
    ),
)
