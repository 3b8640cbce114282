"""A reference table of what the locks and queues of web frameworks do and do not guarantee.

Each row is based on the source or documentation of the stated version, read in December 2026. Its
counterexample comes from a worker that models the feature, not from the framework itself.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from lockcourse import bugs as faults
from locklab.drawing.tables import Records
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.trace import Trace
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab
from locklab.stores import sqlite


class Promise(NamedTuple):
    """A framework feature and its limits.

    Attributes:
        call: the framework, its version and the API.
        does, does_not: the guarantee and the limitation.
        instead: the recommended fix.
        case: the catalogue case that demonstrates the limitation. If empty, the example below is
            used, in which a job is dispatched before the commit.
    """

    call: str
    does: str
    does_not: str
    instead: str
    case: str = ""

    @property
    def trace(self) -> Trace:
        """Replay the counterexample."""
        if not self.case:
            return replay(
                {"A": place_order, "B": ship_order},
                "A A A B B A",
                setup=setup_orders,
                check=job_finds_its_order,
                partial=True,
            )
        case = faults.named(self.case)
        return replay(
            case.buggy,
            case.counterexample,
            setup=case.setup,
            workers=case.workers,
            check=case.checks,
            partial=True,
        )


# -- example: a job dispatched before the commit --------------------------------------------------


def setup_orders(lab: Lab) -> None:
    """Create an empty orders table."""
    lab.shared.db = sqlite("CREATE TABLE orders (id INTEGER PRIMARY KEY)")


def place_order(me: Any) -> str:
    """Insert an order, and enqueue its job while the transaction is still open."""
    me.shared.db.execute("BEGIN")
    me.shared.db.execute("INSERT INTO orders VALUES (7)")
    me.redis.rpush("jobs", "ship order 7")
    me.shared.db.execute("COMMIT")
    return "ordered"


def ship_order(me: Any) -> str:
    """Dequeue the job and look up its order."""
    if me.redis.lpop("jobs") is None:
        return "nothing to do"
    return "shipped" if me.shared.db.execute("SELECT id FROM orders").rows else "not found"


def job_finds_its_order(lab: Lab) -> str | None:
    """A job must be able to see the order that it refers to."""
    missing = "not found" in lab.returned.values()
    return "the job runs before its order is committed" if missing else None


# -- the table ------------------------------------------------------------------------------------

PROMISES = (
    Promise(
        "Laravel 13: Cache::lock('order-7')",
        "Only one process at a time gets the lock.",
        "The lock has no TTL, so after a crash no process can acquire it again.",
        "Cache::lock('order-7', 10), which expires after 10 s",
        "no-expiry",
    ),
    Promise(
        "Laravel 13: WithoutOverlapping (a job's middleware)",
        "Two jobs with the same key do not run at the same time.",
        "It does not wait. The job is requeued, which counts as an attempt, so it can fail "
        "without ever running.",
        "releaseAfter(10), expireAfter(180), and retryUntil() in the job",
        "busy-uses-up-the-tries",
    ),
    Promise(
        "Laravel 13: ShouldBeUnique (a job's interface)",
        "No duplicate is dispatched while the job is queued or running.",
        "It does not remember completed jobs, so a later job charges the order again.",
        "a unique constraint on the charge in the database",
        "locked-and-charged-twice",
    ),
    Promise(
        "Laravel 13: onOneServer() (scheduler)",
        "Of all servers that share a cache, one runs the task.",
        "It does not check that the task finished. If that server dies, no other takes over.",
        "a row for each run, which another server can take over",
        "claimed-for-ever",
    ),
    Promise(
        "Laravel 13: withoutOverlapping() (scheduler)",
        "The task is skipped while its previous run is in progress.",
        "It does not detect a crash, which leaves the lock in place for up to 24 hours.",
        "withoutOverlapping(10), which expires after 10 minutes",
        "blocked-for-an-hour",
    ),
    Promise(
        "Laravel 13: a job dispatched inside DB::transaction",
        "The database changes are atomic.",
        "A queue on Redis does not wait for the commit. The job can run before its order exists.",
        "dispatch(...)->afterCommit()",
    ),
    Promise(
        "Laravel 13: retry_after, 90 s (queue)",
        "A job whose worker has died is given to another worker.",
        "It cannot tell slow from dead. With --timeout=120, a job that takes 100 s runs twice.",
        "retry_after longer than --timeout, and a unique index",
        "delivered-again-at-work",
    ),
    Promise(
        "Symfony 7: $factory->createLock('order-7')",
        "Only one process at a time gets the lock, for 300 s.",
        "It does not stop your code when the lock expires, so a stale write is accepted.",
        "optimistic locking: check a version column in the UPDATE",
        "late-write",
    ),
    Promise(
        "Symfony 7: Messenger, redeliver_timeout, 3,600 s",
        "A message whose worker has died is given to another worker.",
        "It cannot tell slow from dead. A message that takes longer than an hour runs twice.",
        "messenger:consume --keepalive (7.3 and later for Doctrine and Redis), and a unique index",
        "delivered-again-at-work",
    ),
    Promise(
        "Django 5.2: task.delay() inside transaction.atomic()",
        "The database changes are atomic.",
        "Celery does not wait for the commit. The task can run before its order exists.",
        "transaction.on_commit(lambda: task.delay())",
    ),
    Promise(
        "Django 5.2: cache.add('lock', 1), later cache.delete('lock')",
        "Only one process at a time gets the lock, for 300 s.",
        "It does not check the owner, so after a pause it can delete another worker's lock.",
        "cache.lock() of django-redis, with a timeout",
        "late-delete",
    ),
)
_TITLES = ("feature", "what it does", "what it does not do", "failing schedule", "fix")


def frameworks(name: str = "") -> Records:
    """Return the features whose name contains `name`, such as "Laravel"; by default, all.

    Raises:
        LabkitError: if no feature matches.
    """
    matches = [promise for promise in PROMISES if name.lower() in promise.call.lower()]
    if not matches:
        known = ", ".join(promise.call for promise in PROMISES)
        raise LabkitError(f'No feature matches "{name}". Known features: {known}.')
    return Records(
        _TITLES,
        (
            (
                promise.call,
                promise.does,
                promise.does_not,
                f"{promise.trace.schedule}: {promise.trace.broken}",
                promise.instead,
            )
            for promise in matches
        ),
    )
