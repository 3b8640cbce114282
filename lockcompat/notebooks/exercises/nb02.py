"""Graders for earlier editions of notebook 02 (releasing and renewing a lock).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from typing import Any

from lockcourse.bugs.rules import (
    never_revived,
    only_the_owner_changes,
    reported_events,
    workers_in_section,
)
from lockcourse.exercises.marking import Criterion, Mark, mark_fix, mark_schedule
from locklab.engine.invariants.builtin import Invariant, mutual_exclusion, only_the_owner_releases
from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.state_space import Transition

KEY, LEASE_MS, WORK_MS = "lock", 100, 160
#: A shortest counterexample for `watches`, verified by a test.
SHORTEST_WATCHES = "A A A A t B A"

only_owner = only_the_owner_releases.on(KEY)


def watches(me: Any) -> None:
    """WATCH the lock key, then compare the token and delete the key."""
    token = me.token()
    if not me.redis.set("lock", token, nx=True, px=100):
        return
    with me.critical_section():
        me.redis.incr("done")
    with me.redis.pipeline() as pipe:
        pipe.watch("lock")
        if pipe.get("lock") == token:
            pipe.delete("lock")


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `watches` deletes another worker's lock."""
    return mark_schedule(schedule, worker=watches, shortest=SHORTEST_WATCHES, check=only_owner)


def _check_expiry_during_work(invariant: Invariant, inside: Any, transition: Transition) -> Any:
    expired = KEY in transition.before and KEY not in transition.after
    if transition.move.kind == moves.TIME and expired and inside:
        return inside, f"the lease expires while {' and '.join(sorted(inside))} works"
    return workers_in_section(inside, transition), None


def _check_stops_after_loss(invariant: Invariant, inside: Any, transition: Transition) -> Any:
    """Report a worker that stays in the critical section after a renewal returns 0 or nil."""
    worker, command = transition.move.worker, transition.command
    after = workers_in_section(inside, transition)
    renewal = transition.move.kind == moves.RUN and command is not None and command.name != "GET"
    rejected = (
        renewal and transition.reply is not None and resp.decode(transition.reply) in (0, None)
    )
    if worker in inside and worker in after and rejected:
        return after, f"{worker}'s {transition.command} is rejected, but {worker} continues"
    return after, None


def _check_work_duration(invariant: Invariant, entered: Any, transition: Transition) -> Any:
    """Track entry times, and report a critical section that is shorter than `WORK_MS`."""
    since = dict(entered)
    for worker, event in reported_events(transition):
        if event.name == "enter":
            since[worker] = transition.at_ms
        elif event.name == "leave" and worker in since:
            worked = transition.at_ms - since.pop(worker)
            if worked < WORK_MS:
                return entered, f"{worker} has worked {worked} ms"
    return frozenset(since.items()), None


def _check_ttl(invariant: Invariant, state: Any, transition: Transition) -> Any:
    lock = transition.after.get(KEY)
    if lock is None:
        return state, None
    if lock.expires_at_ms is None or lock.expires_at_ms - transition.at_ms > LEASE_MS:
        return state, f"{transition.command} asks for more than {LEASE_MS} ms"
    return state, None


lasts_as_long_as_the_work = Invariant(
    "A lease lasts as long as the work", _check_expiry_during_work
)
stops_when_lost = Invariant("A worker stops after losing its lease", _check_stops_after_loss)
works_to_the_end = Invariant(
    f"The work takes {WORK_MS} ms", _check_work_duration, needs=mutual_exclusion.needs
)
short_lease = Invariant(f"A lease lasts {LEASE_MS} ms at most", _check_ttl)


def renew_it(worker: Any) -> Mark:
    """Grade exercise 2: a renewal may extend only the caller's own, unexpired lease."""
    no_pauses, paused = {"pauses": 0}, {"pauses": 3}
    criteria = [
        Criterion(
            "The work is not done: it takes 160 ms.", {"check": works_to_the_end, **no_pauses}
        ),
        Criterion("Mutual exclusion is violated.", {"check": mutual_exclusion, **no_pauses}),
        Criterion(
            "No worker acquires your lock.",
            {"check": mutual_exclusion, **no_pauses},
            requires_progress=True,
        ),
        Criterion(
            "Even without a pause, your lease expires before the work is done.",
            {"check": lasts_as_long_as_the_work, **no_pauses},
        ),
        Criterion(
            "A long TTL delays recovery from a crash. Renew a short lease instead.",
            {"check": short_lease, **no_pauses},
        ),
        Criterion("Your renewal recreates an expired lease.", {"check": never_revived, **paused}),
        Criterion(
            "Your renewal, or your release, changes a lock that is not yours.",
            {"check": [only_the_owner_changes, only_owner], **paused},
        ),
        Criterion(
            "Your worker continues after a failed renewal.",
            {"check": stops_when_lost, **paused},
        ),
    ]
    return mark_fix(worker, criteria, "Only the owner can renew, and only before expiry.")


def no_abandoned_lock(lab: Lab) -> str | None:
    """A worker that gives up does not hold the lock."""
    holder = str(lab.redis.get(KEY))
    for name, answer in lab.returned.items():
        if not answer and holder.startswith(f"{name}-"):
            return f"{name} gave up while holding the lock"
    return None


def ask_again(worker: Any) -> Mark:
    """Grade exercise 3: retry after a lost reply, and recognize your own token."""
    criteria = [
        Criterion("Mutual exclusion is violated.", {"check": mutual_exclusion, "pauses": 0}),
        Criterion(
            "No worker acquires your lock.",
            {"check": mutual_exclusion, "pauses": 0},
            requires_progress=True,
        ),
        Criterion(
            "Your worker acquires the lock but gives up. A nil reply means that it was free.",
            {"check": no_abandoned_lock, "pauses": 0},
        ),
        Criterion(
            "You delete a lock that is not yours.",
            {"check": only_owner, "pauses": 0, "faults": "?~"},
        ),
        Criterion(
            "After a lost request, your worker enters without the lock.",
            {"check": mutual_exclusion, "pauses": 0, "faults": "~"},
        ),
        Criterion(
            "After a lost reply, your worker gives up although it holds the lock.",
            {"check": no_abandoned_lock, "pauses": 0, "faults": "?"},
        ),
        Criterion(
            "After a lost reply, mutual exclusion is violated.",
            {"check": mutual_exclusion, "pauses": 0, "faults": "?"},
        ),
        Criterion(
            "After a lost reply, the lock is held but never used.",
            {"check": mutual_exclusion, "pauses": 0, "faults": "?"},
            requires_progress=True,
        ),
    ]
    praise = "After a lost reply, the work is still done and mutual exclusion holds."
    return mark_fix(worker, criteria, praise)
