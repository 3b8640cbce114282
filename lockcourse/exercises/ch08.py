"""The grader for chapter 08, Redis failures.

It never uses SQLite, because SQLite serializes writers, which would make a plain SELECT inside a
transaction look safe.
"""

from typing import Any

from lockcourse.exercises.databases import resolve
from lockcourse.exercises.marking import (
    LEFT_OPEN,
    Criterion,
    Mark,
    ends_its_transaction,
    mark_fix,
    with_alternative,
)
from lockcourse.exercises.php import DB, REDIS, Worker, WorkerFactory, grade_function
from lockcourse.exercises.php_worker import PHP_CODE
from lockcourse.exercises.sql_answers import Answer, with_hints
from lockcourse.exercises.sql_review import SqlReview
from lockcourse.exercises.tracking import tracked
from locklab.engine.runtime.handles import Lab, Me

STOCK = 5
_SCHEMA = (
    "CREATE TABLE products (id INT PRIMARY KEY, stock INT NOT NULL)",
    "CREATE TABLE orders (id INT PRIMARY KEY, status VARCHAR(20) NOT NULL)",
    f"INSERT INTO products VALUES (1, {STOCK}), (2, {STOCK})",
    "INSERT INTO orders VALUES (42, 'paid'), (43, 'paid')",
)


def _sell_and_ship(me: Me) -> bool:
    """The rest of the shop, which changes the same rows without the Redis lock."""
    me.shared.db.execute("UPDATE products SET stock = stock - 1 WHERE id = 1")
    shipped = me.shared.db.execute(
        "UPDATE orders SET status = 'shipped' WHERE id = 42 AND status = 'paid'"
    )
    return bool(shipped.rowcount)


def _status(lab: Lab, order_id: int = 42) -> str:
    return str(lab.shared.db.execute("SELECT status FROM orders WHERE id = ?", order_id).value)


def _stock(lab: Lab, product_id: int = 1) -> Any:
    return lab.shared.db.execute("SELECT stock FROM products WHERE id = ?", product_id).value


def _restocked_once(lab: Lab) -> str | None:
    """The item is restocked once if the order is canceled, and otherwise not at all."""
    status, stock = _status(lab), _stock(lab)
    if status not in ("paid", "canceled", "shipped"):
        return (
            f"order 42 has the status {status!r}, which the shop does not know. "
            "A canceled order has the status 'canceled'"
        )
    if lab.returned.get("S") and status != "shipped":
        return f"order 42 was shipped, but its status is now {status!r}"
    expected = STOCK + (status == "canceled") - ("S" in lab.returned)
    if stock != expected:
        return f"order 42 is {status}, so the stock should be {expected}, but it is {stock}"
    if (_status(lab, 43), _stock(lab, 2)) != ("paid", STOCK):
        return "another order or product was changed"
    return None


def _canceled_once(lab: Lab) -> str | None:
    """The order is canceled, and exactly one worker reports that it canceled it."""
    if (status := _status(lab)) != "canceled":
        return f"the status of order 42 is {status!r} instead of 'canceled'"
    reports = sum(bool(result) for result in lab.returned.values())
    return None if reports == 1 else f"{reports} workers returned True for one cancellation"


def _reports_the_outcome(lab: Lab) -> str | None:
    """Worker A returns True if it canceled the order, and otherwise False."""
    result, status = lab.returned.get("A"), _status(lab)
    if bool(result) != (status == "canceled"):
        return f"A returned {result}, but order 42 is {status}"
    return None


@tracked("cancel-once")
def cancel_once(worker: Answer, *, database: str | None = None) -> Mark:
    """Check that `worker` cancels order 42 and restocks its item once, whatever Redis does.

    An answer in PHP defines `cancelOrder($db, $redis)`.
    """
    server = resolve(database, "postgresql")
    review = SqlReview(server)

    def grade(cancel: WorkerFactory) -> Mark:
        return review.applied_to(_grade(cancel(), review), must_suit_mysql=False)

    mark = grade_function(worker, grade, "cancelOrder", DB, REDIS, helpers=[PHP_CODE / "lock.php"])
    mark = with_hints(mark, worker, server)
    return with_alternative(mark, "Try a transaction with one statement for each table.")


def _grade(worker: Worker, review: SqlReview) -> Mark:
    def setup(lab: Lab) -> None:
        lab.shared.db = review.database.declare(*_SCHEMA)

    def criterion(message: str, check: Any, **bounds: Any) -> Criterion:
        return Criterion(message, {"setup": setup, "check": check, "pauses": 0, **bounds})

    both = [_restocked_once, _canceled_once]
    criteria = [
        criterion("The cancellation goes wrong even when nothing fails.", both),
        criterion("A Redis failover breaks the cancellation.", both, faults="f"),
        criterion("A pause breaks the cancellation.", both, pauses=1),
        criterion("The cancellation must also work while Redis is down.", both, faults="d"),
        criterion(LEFT_OPEN, [ends_its_transaction, review.observer]),
        criterion(
            "A crash leaves the cancellation half done. Both rows must change together.",
            _restocked_once,
            faults="!",
        ),
    ]
    praise = "The item is restocked once, despite a failover, an outage, a pause or a crash."
    mark = mark_fix(worker, criteria, praise)
    if not mark.solved:
        return mark
    conflict = criterion(
        "Your code overwrites a change by worker S, which sells another item "
        "and then ships order 42 if it is still paid.",
        _restocked_once,
    )
    wrong_result = criterion(
        "Your function returns the wrong result when worker S tries to ship the order.",
        _reports_the_outcome,
    )
    criteria = [conflict, wrong_result, criterion(LEFT_OPEN, ends_its_transaction)]
    with_shop = mark_fix({"A": worker, "S": _sell_and_ship}, criteria, praise)
    return mark if with_shop.solved else with_shop
