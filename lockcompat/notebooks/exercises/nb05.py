"""Graders for earlier editions of notebook 05 (database alternatives).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from lockcompat.bugs.ways import SideBySide, TechniqueTable, nine_ways
from lockcourse.bugs.cases.enforcement import voucher
from lockcourse.bugs.cases.transactions import (
    check_before_transaction,
    setup_two_accounts,
    total_is_conserved,
)
from lockcourse.bugs.rules import no_worker_raises
from lockcourse.exercises.marking import (
    LEFT_OPEN,
    Criterion,
    Mark,
    ends_its_transaction,
    mark_fix,
    mark_schedule,
    some_worker_finishes,
    with_command_count,
)
from locklab.engine.explore import explore
from locklab.engine.model.errors import LabkitError
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab
from locklab.locks import COMPARE_AND_DELETE
from locklab.stores import sqlite


def rank(mine: Sequence[str]) -> TechniqueTable:
    """Check nine voucher implementations on SQLite, and show the reader's ranking beside them."""
    return nine_ways(mine)


def in_three_databases() -> SideBySide:
    """Count the schedules that redeem the voucher twice on each available database."""
    return SideBySide()


def paid_out_once(lab: Lab) -> str | None:
    """The voucher is redeemed exactly once, according to the tables and the return values."""
    confirmed = list(lab.returned.values()).count("paid")
    tables = ("paid FROM voucher", "paid FROM versioned", "count(*) FROM payout")
    recorded = max(lab.shared.db.execute(f"SELECT {table}").value for table in tables)
    paid = max(recorded, confirmed) if recorded else 0
    return None if paid == 1 else f"the voucher was paid out {paid} times"


def my_rule(worker: Any) -> Mark:
    """Grade a worker that must redeem a voucher exactly once, and report its command count."""
    no_pauses = {"setup": voucher, "pauses": 0}
    criteria = [
        Criterion("The voucher is not paid out once.", {"check": paid_out_once, **no_pauses}),
        Criterion(
            "One of the two clicks ends with an error. (This SQLite never waits for another "
            "writer. If it says that the database is locked, let the worker sleep with "
            "me.sleep(0.01), and retry.)",
            {"check": no_worker_raises, **no_pauses},
        ),
        Criterion(LEFT_OPEN, {"check": ends_its_transaction, **no_pauses}),
        Criterion(
            "After a pause, the voucher is not paid out once.",
            {"check": paid_out_once, "setup": voucher, "pauses": 1},
        ),
    ]
    mark = mark_fix(worker, criteria, "The voucher is paid out once.")
    return with_command_count(
        mark,
        worker,
        voucher,
        "It costs one command. Nothing is cheaper.",
        "It costs {price} commands. There is a way with one.",
    )


# -- exercise 1 -----------------------------------------------------------------------------------

#: A shortest counterexample for `transfer`, verified by a test.
SHORTEST_TRANSFER = "A B B B B B A A A A"
transfer = check_before_transaction


def break_it(schedule: str) -> Mark:
    """Grade exercise 1: a schedule in which `transfer` overdraws despite its transaction."""
    return mark_schedule(
        schedule,
        worker=transfer,
        shortest=SHORTEST_TRANSFER,
        setup=setup_two_accounts,
        check=total_is_conserved,
    )


# -- exercise 2 -----------------------------------------------------------------------------------


def transfer_succeeds(lab: Lab) -> str | None:
    """A transfer succeeds if the balance is sufficient."""
    received = lab.shared.bank.execute("SELECT balance FROM account WHERE id = 2").value
    return some_worker_finishes(lab) if received else "nothing has arrived in account 2"


def repair_it(worker: Any) -> Mark:
    """Grade exercise 2: a transfer must never overdraw, and must be atomic even in a crash."""
    no_pauses = {"setup": setup_two_accounts, "pauses": 0}
    criteria = [
        Criterion(
            "No transfer succeeds.", {"check": transfer_succeeds, "workers": "A", **no_pauses}
        ),
        Criterion("Two transfers at once go wrong.", {"check": total_is_conserved, **no_pauses}),
        Criterion(
            "One of two transfers ends with an error. Retry if the database is locked.",
            {"check": no_worker_raises, **no_pauses},
        ),
        Criterion(LEFT_OPEN, {"check": ends_its_transaction, **no_pauses}),
        Criterion(
            "A crash leaves a transfer half complete.",
            {"check": total_is_conserved, "faults": "!", **no_pauses},
        ),
    ]
    return mark_fix(worker, criteria, "No account is below 0, and no transfer is half done.")


# -- exercise 3 -----------------------------------------------------------------------------------


def seat(lab: Lab) -> None:
    """Create an unassigned seat 7, and a `booking` table that allows one row per seat."""
    lab.shared.db = sqlite(
        "CREATE TABLE seat (id INTEGER PRIMARY KEY, who TEXT)",
        "INSERT INTO seat VALUES (7, NULL)",
        "CREATE TABLE booking (seat INTEGER PRIMARY KEY, who TEXT)",
    )


def no_double_booking(lab: Lab) -> str | None:
    """At most one customer receives a confirmation."""
    confirmed = [name for name, answer in lab.returned.items() if answer == "booked"]
    return (
        None
        if len(confirmed) < 2
        else f"{' and '.join(confirmed)} are both told that the seat is theirs"
    )


def first(me: Any) -> str:
    """Book the seat with a conditional update."""
    me.shared.db.execute("UPDATE seat SET who = ? WHERE id = 7 AND who IS NULL", me.name)
    return "booked"


def second(me: Any) -> str:
    """Check that the seat is free, book it, then read it back."""
    db = me.shared.db
    if db.execute("SELECT who FROM seat WHERE id = 7").value is None:
        db.execute("UPDATE seat SET who = ? WHERE id = 7", me.name)
    return "booked" if db.execute("SELECT who FROM seat WHERE id = 7").value == me.name else "taken"


def third(me: Any) -> str:
    """Insert a booking, ignoring conflicts, then read who has the seat."""
    db = me.shared.db
    db.execute("INSERT INTO booking VALUES (7, ?) ON CONFLICT DO NOTHING", me.name)
    return "booked" if db.execute("SELECT who FROM booking").value == me.name else "taken"


def fourth(me: Any) -> str:
    """Check and book the seat under a Redis lock with an atomic release."""
    token, db = me.token(), me.shared.db
    if not me.redis.set("lock", token, nx=True, px=100):
        return "taken"
    free = db.execute("SELECT who FROM seat WHERE id = 7").value is None
    if free:
        db.execute("UPDATE seat SET who = ? WHERE id = 7", me.name)
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return "booked" if free else "taken"


PULL_REQUESTS: Mapping[str, Callable[[Any], str]] = {
    "first": first,
    "second": second,
    "third": third,
    "fourth": fourth,
}
HOLDS = "holds"


def review(answers: Mapping[str, str]) -> Mark:
    """Grade exercise 3: a counterexample schedule, or "holds", for each pull request."""
    if answers.keys() != PULL_REQUESTS.keys():
        return Mark(False, f"An answer is needed for each of: {', '.join(PULL_REQUESTS)}.")
    bounds: dict[str, Any] = {"setup": seat, "check": no_double_booking}
    for name, answer in answers.items():
        worker = PULL_REQUESTS[name]
        if answer == HOLDS:
            if explore(worker, pauses=1, **bounds).violating:
                return Mark(
                    False,
                    f"The {name} one can be broken. Compare what it checks with what it does.",
                )
            continue
        try:
            trace = replay(worker, answer, partial=True, **bounds)
        except LabkitError as error:
            return Mark(False, f"The {name} one: {error}")
        if trace.broken is None:
            return Mark(False, f'The {name} one survives "{answer}".', trace)
    return Mark(True, "Your schedules break three of them, and the other one can be merged.")
