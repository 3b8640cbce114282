"""Graders for earlier editions of notebook 01 (naive locks).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from lockcourse.bugs.rules import lock_is_released, no_worker_raises, reported_events
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    mark_fix,
    mark_schedule,
    with_command_count,
)
from locklab.engine.invariants.builtin import Invariant, freed_after_crash, mutual_exclusion
from locklab.engine.invariants.vacuity import SET, Evidence, KeyScope
from locklab.engine.model.commands import CRASHED
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab
from locklab.stores import sqlite

# -- withdrawals in SQL ----------------------------------------------------------------------------

WITHDRAWAL = 30
#: The balance of account 2, which the answer must not change.
OTHER_BALANCE = 500


def account_with(balance: int) -> Callable[[Lab], None]:
    """Return a setup that creates account 1 with the given balance."""

    def setup(lab: Lab) -> None:
        lab.shared.db = sqlite(
            "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
            f"INSERT INTO account VALUES (1, {balance}), (2, {OTHER_BALANCE})",
        )

    return setup


def balance_invariant(start: int) -> Callable[[Lab], str | None]:
    """Build an invariant that compares the final balance with the reported withdrawals.

    It also rejects an overdraft, and requires a withdrawal if the balance `start` allows one.
    """
    possible = start // WITHDRAWAL

    def money_is_right(lab: Lab) -> str | None:
        returned_none = [name for name, answer in lab.returned.items() if answer is None]
        if returned_none:
            return f"{returned_none[0]} returns None: return True on success, False otherwise"
        if lab.shared.db.execute("SELECT balance FROM account WHERE id = 2").value != OTHER_BALANCE:
            return "account 2 has changed, but it belongs to another customer"
        taken = sum(map(bool, lab.returned.values()))
        left = lab.shared.db.execute("SELECT balance FROM account WHERE id = 1").value
        if left != start - WITHDRAWAL * taken or left < 0:
            summary = f"{taken} workers took 30 each"
            if taken == 1:
                summary = "one worker says that it has taken 30"
            return f"the account held {start}, {summary}, and {left} is left"
        return (
            "no withdrawal succeeded despite sufficient funds" if possible and not taken else None
        )

    return money_is_right


def one_statement(worker: Any) -> Mark:
    """Grade a SQL withdrawal, which must prevent both lost updates and overdrafts."""
    no_pauses, enough_for_both, enough_for_one = {"pauses": 0}, account_with(100), account_with(30)
    criteria = [
        Criterion(
            "One worker alone gets it wrong.",
            {
                "check": balance_invariant(100),
                "setup": enough_for_both,
                "workers": "A",
                **no_pauses,
            },
        ),
        Criterion(
            "Two workers lose money.",
            {"check": balance_invariant(100), "setup": enough_for_both, **no_pauses},
        ),
        Criterion(
            "It goes wrong when there is only enough money for one of them.",
            {"check": balance_invariant(30), "setup": enough_for_one, **no_pauses},
        ),
        Criterion(
            "One of the two ends with an error.",
            {"check": no_worker_raises, "setup": enough_for_both, **no_pauses},
        ),
        Criterion(
            "After a pause, money is lost.",
            {"check": balance_invariant(100), "setup": enough_for_both, "pauses": 1},
        ),
    ]
    mark = mark_fix(worker, criteria, "There are no lost updates or overdrafts.")
    return with_command_count(
        mark,
        worker,
        enough_for_both,
        "One command does it, without a lock.",
        "It takes {price} commands. One is enough.",
    )


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `looks_twice`, verified by a test.
SHORTEST_LOOKS_TWICE = "A A B B B A"


def looks_twice(me: Any) -> None:
    """Check twice that the lock is free, then set it."""
    if me.redis.get("lock") is None and me.redis.get("lock") is None:
        me.redis.set("lock", me.name)
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `looks_twice` violates mutual exclusion."""
    return mark_schedule(
        schedule, worker=looks_twice, shortest=SHORTEST_LOOKS_TWICE, check=mutual_exclusion
    )


def _require_lock_key(invariant: KeyScope, evidence: Evidence) -> Iterator[str]:
    """Report a vacuous result if a worker entered the critical section but no lock key was set."""
    if evidence.inside and not any(map(invariant.covers, evidence.keys[SET])):
        yield (
            f'Your lock is not the key "{invariant.keys}" in Redis. (A Python variable cannot be '
            f"a lock, because each worker is a separate process.)"
        )


def _check_owner_enters(
    invariant: Invariant, owner: str, transition: Transition
) -> tuple[str, str | None]:
    """Track the lock's owner, and report any other worker that enters the critical section."""
    before, after = (contents.get("lock") for contents in (transition.before, transition.after))
    if after is not None and (before is None or before.value != after.value):
        owner = transition.move.worker or ""
    for worker, event in reported_events(transition):
        if event.name == "enter" and worker != owner:
            return owner, f"{worker} enters while {owner or 'no worker'} holds the lock"
    return owner, None


only_owner_enters = Invariant("Only the lock holder enters", _check_owner_enters, start="")
#: Never violated. It makes the result undecided if the answer does not use the lock key.
lock_in_redis = Invariant("The lock is a key in Redis", keys="lock", needs=(_require_lock_key,))
#: The requirements for any lock when no faults are injected.
BASIC_CRITERIA = (
    Criterion(
        "Mutual exclusion is violated.", {"check": [lock_in_redis, mutual_exclusion], "pauses": 0}
    ),
    Criterion(
        "No worker acquires your lock.",
        {"check": mutual_exclusion, "pauses": 0},
        requires_progress=True,
    ),
    Criterion(
        "The lock is never released, so other workers must wait for it to expire.",
        {"check": lock_is_released, "pauses": 0},
    ),
)


def repair_it(worker: Any) -> Mark:
    """Grade exercise 2: a working lock that expires even if its holder crashes."""
    criteria = [
        *BASIC_CRITERIA,
        Criterion(
            "After a crash, the lock still never expires.",
            {"check": freed_after_crash.on("lock"), "pauses": 0, "faults": "!", "moves_max": 300},
        ),  # the step limit allows for polling 100 times during a 10 s TTL
    ]
    praise = "Mutual exclusion holds, and the lock expires after a crash."
    return mark_fix(worker, criteria, praise)


def survivor_completes(lab: Lab) -> str | None:
    """If one worker crashes, the other still completes its work."""
    if CRASHED not in lab.outcome.values():
        return None
    for name, answer in lab.returned.items():
        if answer != "done":
            return f"{name} tried for 120 ms after a crash and {answer or 'did nothing'}"
    return None


def be_patient(worker: Any) -> Mark:
    """Grade exercise 3: a waiting worker must not extend a crashed worker's lease."""
    criteria = [
        *BASIC_CRITERIA,
        Criterion(
            "After a crash, the lock may never expire.",
            {"check": freed_after_crash.on("lock"), "pauses": 0, "faults": "!"},
        ),
        Criterion(
            "A worker enters without holding the lock.",
            {"check": only_owner_enters, "pauses": 0, "faults": "!"},
        ),
        Criterion(
            "After a crash, the waiting worker gives up before the lock expires.",
            {"check": survivor_completes, "pauses": 0, "faults": "!"},
        ),
    ]
    return mark_fix(worker, criteria, "After a crash, the other worker acquires the lock.")
