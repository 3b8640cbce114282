"""Grader for chapter 01: spend store credit safely in SQL."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from lockcourse.exercises import grading_progress
from lockcourse.exercises.databases import resolve
from lockcourse.exercises.marking import (
    Criterion,
    Mark,
    ends_its_transaction,
    mark_fix,
    mark_for_mutex,
    with_alternative,
)
from lockcourse.exercises.php import DB, PhpSource, WorkerFactory, grade_function
from lockcourse.exercises.sql_answers import with_hints
from lockcourse.exercises.sql_review import SqlReview
from lockcourse.exercises.tracking import tracked
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.commands import CRASHED
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me

Spend = Callable[[Me, int, int], object]

#: Initial credit by customer ID.
CREDITS = {1: 100, 2: 45}
_SCHEMA = (
    "CREATE TABLE customers (id INT PRIMARY KEY, credit INT NOT NULL)",
    *(f"INSERT INTO customers VALUES {row}" for row in CREDITS.items()),
)


def _uses_redis(
    invariant: Invariant, memory: object, transition: Transition
) -> tuple[object, str | None]:
    if transition.command is not None and transition.command.store == "redis":
        return memory, "your function uses Redis. Let the database protect the credit instead"
    return memory, None


_SQL_ONLY = Invariant("The checkout does not use Redis", _uses_redis)


@dataclass(frozen=True)
class _Scenario:
    description: str
    customer_id: int
    prices: Mapping[str, int]  #: by worker
    faults: str = ""

    def credit_is_correct(self, lab: Lab) -> str | None:
        """A purchase succeeds, and is deducted, exactly when there is enough credit."""
        for result in lab.returned.values():
            if result not in (True, False):
                return f"your function returned {result!r} instead of True or False"
        credits = dict(lab.shared.db.execute("SELECT id, credit FROM customers").rows)
        if credits.keys() != CREDITS.keys():
            return "your function added or deleted a customer"
        left = credits[self.customer_id]
        if credits != CREDITS | {self.customer_id: left}:
            return "another customer's credit changed. Use customer_id in the WHERE clause"
        if left < 0:
            return f"the credit fell to {left}. Check it in the statement that changes it"
        return self._wrong_total(lab, left)

    def _wrong_total(self, lab: Lab, left: int) -> str | None:
        start = CREDITS[self.customer_id]
        expected = start - sum(self.prices[name] for name, paid in lab.returned.items() if paid)
        crashed = (name for name, outcome in lab.outcome.items() if outcome == CRASHED)
        if any(left == expected - self.prices[name] for name in crashed):
            return None  # The crashed worker paid but could not report it.
        # An earlier scenario rules out a lost update as the cause of an unaffordable purchase.
        if (expected < 0 and start - left in self.prices.values()) or expected < left == start:
            return (
                "your function returned True although it changed 0 rows. "
                "Return True only if the UPDATE affected one row"
            )
        if left != expected:
            return (
                f"your function confirmed purchases worth {start - expected}, "
                f"but deducted {start - left}"
            )
        if any(not paid and left >= self.prices[name] for name, paid in lab.returned.items()):
            return f"your function returned False although a credit of {left} is enough"
        return None

    def grade(self, checkout: WorkerFactory, review: SqlReview) -> Mark:
        def setup(lab: Lab) -> None:
            lab.shared.db = review.database.declare(*_SCHEMA)

        label = "price" if len(self.prices) == 1 else "prices"
        prices = " and ".join(map(str, self.prices.values()))
        criterion = Criterion(
            f"Your function fails {self.description} "
            f"(credit {CREDITS[self.customer_id]}, {label} {prices}).",
            {
                "setup": setup,
                "check": [_SQL_ONLY, ends_its_transaction, self.credit_is_correct, review.observer],
                "faults": self.faults,
                "pauses": 1 if self.faults else 0,
            },
        )
        praise = "Every purchase is deducted, and the customer cannot overspend."
        workers = {name: checkout(self.customer_id, price) for name, price in self.prices.items()}
        return mark_fix(workers, [criterion], praise)


_EQUAL_PRICES = _Scenario("for two concurrent purchases", 1, {"A": 30, "B": 30})
#: A clearer example of a lost update, because MySQL reports 0 rows for a write of the same value.
#: It does not decide the mark: the checker may suspect a deadlock between two different statements.
_DIFFERENT_PRICES = replace(_EQUAL_PRICES, prices={"A": 30, "B": 20})
_SCENARIOS = (
    _Scenario("for a single purchase", 1, {"A": 30}),
    _Scenario("when the credit is exactly enough", 2, {"A": 45}),
    _EQUAL_PRICES,
    _Scenario("when only one of two purchases is affordable", 2, {"A": 23, "B": 23}),
    _Scenario("when a worker stalls or crashes", 2, {"A": 30, "B": 30}, faults="!"),
    _Scenario("when a worker stalls or crashes", 1, {"A": 30, "B": 30}, faults="!"),
)


@tracked("spend-credit")
def spend_credit(spend: Spend | PhpSource, *, database: str | None = None) -> Mark:
    """Grade `spend(me, customer_id, price)`, or `spendCredit($db, $customerId, $price)` in PHP."""
    server = resolve(database, "postgresql")
    if refused := mark_for_mutex(spend):
        return refused
    review = SqlReview(server)

    def grade(checkout: WorkerFactory) -> Mark:
        for scenario in grading_progress.numbered(_SCENARIOS):  # from the simplest up
            mark = scenario.grade(checkout, review)
            if not mark.solved:
                break
        if scenario is _EQUAL_PRICES and not mark.undecided:
            clearer = _DIFFERENT_PRICES.grade(checkout, review)
            mark = mark if clearer.solved or clearer.undecided else clearer
        return review.applied_to(mark, must_suit_mysql=False)

    mark = with_hints(grade_function(spend, grade, "spendCredit", DB), spend, server)
    return with_alternative(mark, "Try one UPDATE whose WHERE clause checks the ID and the credit.")
