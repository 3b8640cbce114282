"""Bugs in using redis-py's lock from asyncio tasks.

All tasks of an event loop run on one thread. A CPU-bound task therefore starves the heartbeat
(F09), and a token kept in thread-local storage is shared by all tasks (F40).
"""

import asyncio
from collections.abc import Callable
from typing import Any

from redis.exceptions import LockError

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases.lease_loss import polling_waiter
from lockcourse.bugs.results import with_results
from lockcourse.bugs.rules import late_release, lock_contended
from lockcourse.bugs.workers import KEY, TTL_MS, Worker
from locklab.engine.invariants.builtin import Invariant, mutual_exclusion
from locklab.engine.model.schedule import thread_name
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Me

Work = Callable[[Me], Any]


def heartbeat_workers(work: Work, *, renews: bool = True) -> dict[str, Worker]:
    """Build A, which awaits `work` while a task renews its 100 ms lease, and a waiter, B."""

    async def job(me: Me) -> str:
        lock = me.aredis.lock(KEY, timeout=TTL_MS / 1000, blocking=False)

        async def renew() -> None:
            while renews:
                await asyncio.sleep(0.03)
                await lock.reacquire()

        if not await lock.acquire():
            return "busy"
        heartbeat = asyncio.create_task(renew())
        with me.critical_section():
            await me.aredis.get("numbers")
            await work(me)
        heartbeat.cancel()
        try:
            await lock.release()
        except LockError:
            return "lost"
        return "done"

    return {"A": job, "B": polling_waiter}


async def block_event_loop(me: Me) -> None:
    me.work(0.2)


async def block_event_loop_twice(me: Me) -> None:
    """Yield to the heartbeat once, which is too late because each chunk is longer than the TTL."""
    me.work(0.11)
    await asyncio.sleep(0.001)
    me.work(0.11)


async def work_in_thread(me: Me) -> None:
    await asyncio.to_thread(me.work, 0.2)


def two_tasks(*, one_object: bool, token: str | None = None) -> Worker:
    """Build a worker with two tasks that compete for the lock.

    With `one_object`, they share a lock object. If `token` is given, both use it.
    """

    async def worker(me: Me) -> tuple[str, str]:
        def new_lock() -> Any:
            return me.aredis.lock(KEY, timeout=TTL_MS / 1000, blocking=False)

        async def work_under_lock(lock: Any) -> str:
            if not await lock.acquire(token=token):
                return "busy"
            with me.critical_section():
                await me.aredis.incr("work")
            try:
                await lock.release()
            except LockError:
                return "lost"
            return "done"

        first_lock = new_lock()
        return await asyncio.gather(
            work_under_lock(first_lock), work_under_lock(first_lock if one_object else new_lock())
        )

    return worker


def _check_releasing_thread(
    invariant: Invariant, holder: str, transition: Transition
) -> tuple[str, str | None]:
    """Report a release by a thread or task other than `holder`, the one that acquired the lock."""
    move, before, after = transition.move, transition.before.get(KEY), transition.after.get(KEY)
    thread = thread_name(move.worker or "", move.thread)
    if transition.reply is None or before == after:
        return holder, None
    if after is None and thread != holder:
        return holder, f"{thread} released the lock that {holder} had acquired"
    return thread, None


each_thread_releases_own_lock = Invariant(
    "Each thread and task releases its own lock", _check_releasing_thread, start=""
)

# `Case` documents the fields, and docs/schedules.md the notation of schedules and faults.
CASES = with_results(
    Case(
        "heartbeat-on-a-busy-loop",
        "F09",
        "CPU-bound work blocks the event loop, so the task that renews the lease cannot run",
        title="Blocked event loop prevents renewal",
        buggy=heartbeat_workers(block_event_loop),
        fixed=heartbeat_workers(work_in_thread),
        check=mutual_exclusion,
        danger=lock_contended,
        pauses=0,
        mutants={
            "blocks the loop in two chunks": heartbeat_workers(block_event_loop_twice),
            "without a heartbeat": heartbeat_workers(work_in_thread, renews=False),
        },
    ),
    Case(
        "one-object-two-tasks",
        "F40",
        "redis-py stores the token per thread, so tasks that share a lock object share the token",
        title="Lock object shared between asyncio tasks",
        buggy=two_tasks(one_object=True),
        fixed=two_tasks(one_object=False),
        check=each_thread_releases_own_lock,
        danger=late_release,
        workers="A",
        mutants={"one token for all attempts": two_tasks(one_object=False, token="worker A")},
    ),
)
