"""Grader for chapter 04, Fencing tokens."""

from __future__ import annotations

import sqlite3
from contextlib import closing

from lockcourse import shop
from lockcourse.exercises.marking import Mark
from locklab.engine.explore import explore
from locklab.engine.model.errors import LabkitError
from locklab.engine.replay import replay
from locklab.engine.report import HOLDS
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

REFUND = 20
SCHEMA = "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, fence BIGINT)"
READ = "SELECT credit FROM customers WHERE id = 1"
#: The (credit, fence) values on which the refund is also tried without a concurrent checkout.
STARTING_ROWS = ((100, 0), (70, 1), (0, 2), (500, 2**62))


def _customer(lab: Lab) -> None:
    lab.shared.db = sqlite(SCHEMA, f"INSERT INTO customers VALUES (1, {shop.CREDIT}, 0)")


def _checkout(me: Me) -> bool:
    """The chapter's checkout. The Redis lock is omitted because the refund ignores it."""
    db = me.shared.db
    fence = db.execute("UPDATE customers SET fence = fence + 1 WHERE id = 1 RETURNING fence").value
    credit = db.execute(READ).value
    write = "UPDATE customers SET credit = ? WHERE id = 1 AND fence = ?"
    return bool(db.execute(write, credit - shop.PRICE, fence).rowcount)


def _refund_is_kept(lab: Lab) -> str | None:
    """The credit reflects the refund and every purchase."""
    expected = shop.CREDIT + REFUND - shop.PRICE * shop.purchases(lab)
    credit = lab.shared.db.execute(READ).value
    return None if credit == expected else f"the credit should be {expected}, but it is {credit}"


def _mistake_when_run_alone(sql: str, credit: int, fence: int) -> str | None:
    with closing(sqlite3.connect(":memory:")) as db:
        db.execute(SCHEMA)
        db.executemany(
            "INSERT INTO customers VALUES (?, ?, ?)", [(1, credit, fence), (2, credit, fence)]
        )
        db.execute(sql)
        refunded, other = db.execute("SELECT credit, fence FROM customers ORDER BY id")
    if other != (credit, fence):
        return "Your statement changes another customer. Restrict it to id = 1."
    if refunded[0] != credit + REFUND:
        return (
            f"The refund must always add {REFUND}. Starting from credit = {credit} and "
            f"fence = {fence}, your statement leaves a credit of {refunded[0]}."
        )
    if not isinstance(refunded[1], int) or refunded[1] < fence:
        return (
            "The fence must remain an integer and never go backward, or a later claim could "
            "reissue a token that a paused worker still has. Calculate it from its current value."
        )
    return None


def _race_with_checkouts(sql: str) -> Mark:
    def refund(me: Me) -> None:
        me.shared.db.execute(sql)

    # Start with one checkout, so that the usual mistake gets the shortest trace.
    for buyers in ("A", "AC"):
        workers = {**dict.fromkeys(buyers, _checkout), "B": refund}
        result = explore(workers, setup=_customer, check=_refund_is_kept, pauses=0)
        if result.counterexample:
            trace = replay(
                workers, result.counterexample.schedule, setup=_customer, check=_refund_is_kept
            )
            return Mark(
                False,
                "A checkout overwrote B's refund, because its token was still valid.",
                trace,
            )
        if result.verdict != HOLDS:
            return Mark(False, f"The checker could not verify your statement. {result.undecided}")
    return Mark(True, "The refund is kept in every schedule, even with two concurrent checkouts.")


def safe_refund(sql: str) -> Mark:
    """Check that one UPDATE always adds the refund, and that no checkout can overwrite it."""
    if not isinstance(sql, str) or not sql.lstrip().upper().startswith("UPDATE"):
        return Mark(False, "Pass a single UPDATE statement as a string.")

    try:
        for credit, fence in STARTING_ROWS:
            if mistake := _mistake_when_run_alone(sql, credit, fence):
                return Mark(False, mistake)
        return _race_with_checkouts(sql)
    except (sqlite3.Error, sqlite3.Warning, LabkitError) as error:
        return Mark(False, f"Your statement could not be run: {error}")
