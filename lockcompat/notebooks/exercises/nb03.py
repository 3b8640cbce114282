"""Graders for earlier editions of notebook 03 (lease expiry).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from typing import Any

from lockcourse.bugs.cases.lease_loss import polling_waiter
from lockcourse.bugs.cases.renewal_threads import waiter_acquires_lock
from lockcourse.bugs.rules import (
    never_revived,
    only_the_owner_changes,
    reported_events,
    tokens_never_decrease,
)
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    mark_fix,
    mark_schedule,
    some_worker_finishes,
)
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import Danger, only_the_owner_releases
from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.handles import Lab
from locklab.locks import Acquired, FencedLease, Renewed
from locklab.stores import fenced_row

KEY = "lock"
#: A shortest counterexample for `renews_first`, verified by a test.
SHORTEST_RENEWS_FIRST = "A A t B B B A"


def row(lab: Lab) -> None:
    """Create a row that stores the fencing token without checking it."""
    lab.shared.row = fenced_row("nobody", compare="nothing")


def renews_first(me: Any) -> str:
    """Renews its lease right before it writes."""
    lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
    acquisition = lock.acquire()
    if not isinstance(acquisition, Acquired) or not isinstance(
        lock.renew(acquisition.grant), Renewed
    ):
        return "busy"
    me.shared.row.write(me.name, acquisition.grant.fence)
    return "done"


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `renews_first` makes a stale write."""
    return mark_schedule(
        schedule,
        worker=renews_first,
        shortest=SHORTEST_RENEWS_FIRST,
        setup=row,
        check=tokens_never_decrease,
    )


def long_running(worker: Any) -> Any:
    """Wrap a job in a process that outlives it, like a queue worker that catches exceptions."""

    def process(me: Any) -> str:
        try:
            answer = str(worker(me))
        except ValueError:
            answer = "failed"
        me.sleep(1.0)
        return answer

    return process


def error_propagates(lab: Lab) -> str | None:
    """If A acquires the lock, its exception reaches the caller."""
    answer = lab.returned.get("A")
    return None if answer in ("failed", "busy") else f"A's caller is told {answer!r}"


a_entered = Danger(
    "A entered the critical section",
    lambda transition: any(
        worker == "A" and event.name == "enter" for worker, event in reported_events(transition)
    ),
)


def let_b_in(worker: Any) -> Mark:
    """Grade exercise 2: when A's job fails, its renewal thread must stop so that B can run."""
    workers = {"A": long_running(worker), "B": polling_waiter}
    try:
        result = explore(workers, check=[error_propagates, a_entered], pauses=0)
    except LabkitError as error:
        return Mark(False, str(error))
    if not result.dangers[a_entered.name] and not result.violating:
        return Mark(False, "A's work never begins.")
    criteria = [
        Criterion(
            "The job's exception does not reach the caller.",
            {"check": error_propagates, "pauses": 0},
        ),
        Criterion(
            "B gives up waiting, although A's job has ended.",
            {"check": waiter_acquires_lock, "pauses": 0},
        ),
        Criterion(
            "A lease that is not yours is changed.",
            {"check": [only_the_owner_changes, only_the_owner_releases.on(KEY)], "pauses": 2},
        ),
        Criterion(
            "Your renewal thread recreates an expired lease.", {"check": never_revived, "pauses": 2}
        ),
    ]
    return mark_fix(workers, criteria, "The caller sees the error, and B acquires the lock.")


def progress_row(lab: Lab) -> None:
    """Create a progress counter that rejects writes with an older fencing token."""
    lab.shared.steps = fenced_row(0, compare="<=")


def both_steps_recorded(lab: Lab) -> str | None:
    """If a worker reports success, both steps remain recorded."""
    done = [name for name, answer in lab.returned.items() if answer == "done"]
    recorded = lab.shared.steps.read()
    return (
        f'{done[0]} says "done", and {recorded} of 2 steps are saved'
        if done and recorded < 2
        else None
    )


def tidy_up(worker: Any) -> Mark:
    """Grade exercise 3: a worker that has lost its lease must stop without undoing any work."""
    criteria = [
        Criterion(
            "Even without a pause, no worker finishes.",
            {"check": some_worker_finishes, "setup": progress_row, "pauses": 0},
        ),
        Criterion(
            "Without any pause, a step is missing.",
            {"check": both_steps_recorded, "setup": progress_row, "pauses": 0},
        ),
        Criterion(
            "After a pause, a step is missing.",
            {"check": both_steps_recorded, "setup": progress_row, "pauses": 2},
        ),
    ]
    return mark_fix(worker, criteria, 'If a worker says "done", both steps are saved.')
