"""Pitfalls of redis-py's `Lock`, each demonstrated on the unmodified class.

In a schedule, a letter runs that worker's next command, "A2" is another thread or task of A, "t"
advances time, "!" is a crash and "?" a lost reply.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from redis.exceptions import LockError

from lockcourse.bugs.cases.errors import failing_worker, redis_lock
from lockcourse.bugs.cases.tasks import each_thread_releases_own_lock, two_tasks, two_threads
from lockcourse.bugs.rules import body_error_survives
from lockcourse.bugs.workers import KEY, Worker
from locklab.drawing.tables import Records
from locklab.engine.invariants.builtin import (
    freed_after_crash,
    mutual_exclusion,
    no_self_deadlock,
)
from locklab.engine.invariants.checks import Check
from locklab.engine.model.trace import Trace
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Me

Workers = Worker | Mapping[str, Worker]


@dataclass(frozen=True)
class Trap:
    """A plausible use of the lock, and a schedule in which it fails.

    Attributes:
        call: the code or situation.
        expected: the mistaken assumption.
        fix: the fix.
        worker, schedule, workers: the arguments for `replay`.
        check: the invariant that is violated, or None if the problem is that B retries forever.
    """

    call: str
    expected: str
    fix: str
    worker: Workers
    schedule: str
    check: Check | None = None
    workers: str = "AB"

    @property
    def trace(self) -> Trace:
        return replay(
            self.worker, self.schedule, workers=self.workers, check=self.check, partial=True
        )

    @property
    def outcome(self) -> str:
        """Describe the violation or, if there is none, B's attempts to acquire the lock."""
        trace = self.trace
        if trace.broken:
            return trace.broken
        attempts = sum(
            step.command.startswith("SET") for step in trace.steps if str(step.move) == "B"
        )
        return f"B has tried {attempts} times, and {trace.about_to}"


def locked(*, client: bool = False, **options: Any) -> Worker:
    """Build a worker that acquires redis-py's lock, works and releases it.

    Args:
        client: use a client with redis-py's default settings, which retries after a timeout.
        options: passed to `Redis.lock`.
    """

    def hold(me: Me) -> str:
        lock = (me.client() if client else me.redis).lock(KEY, **options)
        if not lock.acquire():
            return "busy"
        with me.critical_section():
            me.redis.incr("work")
        lock.release()
        return "done"

    return hold


def parent(me: Me) -> str:
    """Model a process that forks while holding the lock, so that `child` inherits its token."""
    lock = me.redis.lock(KEY, timeout=10, blocking=False)
    if not lock.acquire(token="before the fork"):
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    return "done"


def child(me: Me) -> str:
    """Model the forked child, which releases the inherited lock on leaving the `with` block."""
    copy = me.redis.lock(KEY, timeout=10)
    copy.local.token = b"before the fork"
    try:
        copy.release()
    except LockError:
        return "not owner"
    return "released"


TRAPS = (
    Trap(
        'lock("x")',
        "the lock expires eventually",
        "set a TTL: timeout=10",
        locked(blocking=False),
        "A A!",
        freed_after_crash.on(KEY),
    ),
    Trap(
        'lock("x", timeout=0)',
        "it expires at once, or 0 is rejected",
        "use a positive TTL; 0 means no expiry, like None",
        locked(blocking=False, timeout=0),
        "A A!",
        freed_after_crash.on(KEY),
    ),
    Trap(
        'lock("x").acquire()',
        "it gives up after a while",
        "limit the wait: blocking_timeout=5",
        locked(),
        "A A! B t B t B t B",
    ),
    Trap(
        'lock("x", timeout=0.1)',
        "timeout is how long it waits",
        "timeout is the TTL; blocking_timeout limits the wait",
        locked(timeout=0.1),
        "A t B",
        mutual_exclusion,
    ),
    Trap(
        'with lock("x", timeout=0.1):',
        "my own exception reaches the caller",
        "release explicitly, and preserve the first exception",
        failing_worker(redis_lock),
        "A A B t A",
        body_error_survives,
    ),
    Trap(
        "one Lock object in two asyncio tasks",
        "each task has its own token",
        "a Lock object for each attempt",
        two_tasks(one_object=True),
        "A2 t A3 A2 A2",
        each_thread_releases_own_lock,
        workers="A",
    ),
    Trap(
        "thread_local=False, two threads",
        "my threads may share the object",
        "a Lock object for each attempt",
        two_threads,
        "A t A2 A A",
        each_thread_releases_own_lock,
        workers="A",
    ),
    Trap(
        "os.fork() inside the critical section",
        "the child (B) does not affect the lock",
        "fork first, then acquire",
        {"A": parent, "B": child, "C": parent},
        "A B C",
        mutual_exclusion,
        workers="ABC",
    ),
    Trap(
        "the reply to acquire is lost",
        "False means that another worker holds it",
        "retry=Retry(NoBackoff(), 0), and handle the error yourself",
        locked(client=True, timeout=20, blocking=False),
        "A? t t A",
        no_self_deadlock,
    ),
)


def traps() -> Records:
    """Replay every pitfall and return the results as a table."""
    titles = ("your code", "you may think", "schedule", "what happens", "do instead")
    return Records(
        titles,
        ((trap.call, trap.expected, trap.schedule, trap.outcome, trap.fix) for trap in TRAPS),
    )
