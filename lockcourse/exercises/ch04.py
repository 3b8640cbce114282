"""Grader for chapter 04, Fencing tokens."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from lockcourse import shop
from lockcourse.exercises.databases import Database, resolve
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    mark_for_error,
    undecided_mark,
    with_alternative,
)
from lockcourse.exercises.tracking import tracked
from lockcourse.search_limits import why_undecided
from locklab.engine.model.commands import Ended
from locklab.engine.model.errors import LabkitError, NoServer, NotModelled
from locklab.engine.replay import replay, simulate
from locklab.engine.report import HOLDS
from locklab.engine.runtime import interrupts
from locklab.engine.runtime.handles import Lab, Me
from locklab.sql import MYSQL, parse

REFUND = 20
SCHEMA = "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, fence BIGINT)"
READ = "SELECT credit FROM customers WHERE id = 1"
#: The (credit, fence) values on which the refund is also tried without a concurrent checkout.
STARTING_ROWS = ((100, 0), (70, 1), (0, 2), (500, 10**15))
_CLAIM = "UPDATE customers SET fence = fence + 1 WHERE id = 1"
_FENCE_GOES_BACKWARD = (
    "The fence must remain an integer and never go backward, or a later claim could "
    "reissue a token that a paused worker still has. Calculate it from its current value."
)
_LOST_PURCHASE = "a purchase was not deducted"
_ALTERNATIVE = (
    "Try a plain UPDATE with WHERE id = 1 that calculates each new value from the current one."
)


class _Row(NamedTuple):
    credit: Any
    fence: Any


class _Trial(NamedTuple):
    """The effect of the statement alone, on customers 0, 1 and 2, who all start as `before`."""

    before: _Row
    after: dict[int, _Row]

    def mistake(self) -> str | None:
        refunded = self.after.get(1)
        if refunded is None or self.after != {0: self.before, 1: refunded, 2: self.before}:
            return "Your statement changes another customer. Restrict it to id = 1."
        if refunded.credit != self.before.credit + REFUND:
            return (
                f"The refund must always add {REFUND}. Starting from credit = {self.before.credit} "
                f"and fence = {self.before.fence}, your statement leaves a credit of "
                f"{refunded.credit}."
            )
        if not isinstance(refunded.fence, int) or refunded.fence < self.before.fence:
            return _FENCE_GOES_BACKWARD
        return None


def _claim(me: Me, database: Database) -> Any:
    db = me.shared.db
    if database.dialect != MYSQL:
        return db.execute(f"{_CLAIM} RETURNING fence").value
    # A Python worker has no lastInsertId(). The row lock makes this claim just as atomic.
    db.execute("BEGIN")
    db.execute(_CLAIM)
    fence = db.execute("SELECT fence FROM customers WHERE id = 1").value
    db.execute("COMMIT")
    return fence


def _refund_is_kept(lab: Lab) -> str | None:
    """The credit reflects the refund and every purchase."""
    expected = shop.CREDIT + REFUND - shop.PRICE * shop.purchases(lab)
    credit = lab.shared.db.execute(READ).value
    if credit == expected:
        return None
    problem = f"the credit should be {expected}, but it is {credit}"
    return f"{problem}, because {_LOST_PURCHASE}" if credit > expected else problem


def _run_alone(sql: str, database: Database) -> list[_Trial]:
    """Try the statement on each of the starting rows.

    Raises:
        LabkitError: if the statement fails.
    """

    def setup(lab: Lab) -> None:
        rows = "INSERT INTO customers VALUES (0, 0, 0), (1, 0, 0), (2, 0, 0)"
        lab.shared.db = database.declare(SCHEMA, rows)

    def trials(db: Any) -> Iterator[_Trial]:
        for credit, fence in STARTING_ROWS:
            db.execute("UPDATE customers SET credit = ?, fence = ?", credit, fence)
            db.execute(sql)
            rows = db.execute("SELECT id, credit, fence FROM customers").rows
            yield _Trial(_Row(credit, fence), {key: _Row(*row) for key, *row in rows})

    def refund(me: Me) -> list[_Trial]:
        return list(trials(me.shared.db))

    outcome = simulate(refund, workers="A", setup=setup).pending["A"]
    assert isinstance(outcome, Ended)
    if outcome.value is None:
        raise LabkitError(str(outcome.error or outcome.reason))
    return list(outcome.value)


def _race_with_checkouts(sql: str, database: Database) -> Mark:
    def setup(lab: Lab) -> None:
        customer = f"INSERT INTO customers VALUES (1, {shop.CREDIT}, 0)"
        lab.shared.db = database.declare(SCHEMA, customer)

    def checkout(me: Me) -> bool:
        """The chapter's checkout. The Redis lock is omitted because the refund ignores it."""
        fence = _claim(me, database)
        credit = me.shared.db.execute(READ).value
        write = "UPDATE customers SET credit = ? WHERE id = 1 AND fence = ?"
        return bool(me.shared.db.execute(write, credit - shop.PRICE, fence).rowcount)

    def refund(me: Me) -> None:
        me.shared.db.execute(sql)

    # Start with one checkout, so that the usual mistake gets the shortest trace.
    for buyers in ("A", "AC"):
        workers = {**dict.fromkeys(buyers, checkout), "B": refund}
        bounds = {"setup": setup, "check": _refund_is_kept, "pauses": 0}
        result = Criterion("", bounds).explore(workers)
        if failure := result.counterexample:
            feedback = (
                "B's refund overwrote a purchase, because it read the credit before it locked the "
                "row. Calculate the new credit directly from the column."
                if _LOST_PURCHASE in failure.reason
                else "A checkout overwrote B's refund, because its token was still valid."
            )
            trace = replay(workers, failure.schedule, setup=setup, check=_refund_is_kept)
            return Mark(False, feedback, trace)
        if result.verdict != HOLDS:
            return undecided_mark(why_undecided(result, advice=False))
    return Mark(True, "The refund is kept in every schedule, even with two concurrent checkouts.")


def _grade(sql: str, database: Database) -> Mark:
    trials = _run_alone(sql, database)
    for trial in trials:
        if mistake := trial.mistake():
            return Mark(False, mistake)
    if trials[0].after[1].fence == trials[-1].after[1].fence:  # a very large constant
        return Mark(False, _FENCE_GOES_BACKWARD)
    mark = _race_with_checkouts(sql, database)
    unchanged = [trial.before for trial in trials if trial.after[1].fence == trial.before.fence]
    if mark.solved and unchanged:
        credit, fence = unchanged[0]
        return Mark(
            False,
            f"Starting from credit = {credit} and fence = {fence}, your statement leaves the fence "
            "unchanged, so a checkout with that token could still overwrite the refund.",
        )
    return mark


@tracked("safe-refund")
def safe_refund(sql: str, *, database: str | None = None) -> Mark:
    """Check that one UPDATE always adds the refund, and that no checkout can overwrite it."""
    server = resolve(database, "sqlite")
    statement = parse(sql if isinstance(sql, str) else "", server.dialect)
    if len(statement.parts) > 1:
        return Mark(False, "Keep the refund to one statement, so that it is atomic.")
    if not statement.contains("update"):
        return Mark(False, "Pass a single UPDATE statement as a string.")
    try:
        with interrupts.without_traceback():
            return with_alternative(_grade(sql, server), _ALTERNATIVE)
    except NotModelled as error:
        return with_alternative(server.with_hint(mark_for_error(error)), _ALTERNATIVE)
    except NoServer as error:
        return Mark(False, str(error))
    except LabkitError as error:
        problem = f"Your statement could not be run on {server.name}: {error}"
        return server.with_hint(Mark(False, problem))
