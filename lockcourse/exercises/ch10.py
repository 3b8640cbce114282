"""The graders for chapter 10b's pull request, and for the flash sale in chapter 11."""

import re
from collections.abc import Callable, Sequence
from typing import Any, Protocol

from lockcourse.exercises import grading_progress, returns
from lockcourse.exercises.databases import resolve
from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from lockcourse.exercises.php import (
    DB,
    REDIS,
    PhpAnswer,
    PhpSource,
    grade_function,
    grade_php,
    is_php,
    python_function,
)
from lockcourse.exercises.sql_answers import Answer, with_hints
from lockcourse.exercises.tracking import tracked
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.runtime.handles import Lab, Me
from locklab.sql.script import split

Worker = Callable[[Me], Any]

_NOT_AN_ANSWER = Mark(False, "Pass a Python function, or the path of a .php file.")
_TURNS_AWAY = (
    "However, when two customers buy concurrently, one can be turned away while there is still "
    "stock. Retry after a conflict, such as a failed EXEC or a busy lock."
)


class _Customer(Protocol):
    """Creates a worker that waits for `delay_s` and then buys one item."""

    def __call__(self, *, delay_s: float = 0) -> Worker: ...


@tracked("review-returns")
def returns_webhook(
    answer: Answer, *, migration: str | Sequence[str] = (), database: str | None = None
) -> Mark:
    """Grade `handle_return(me, return_id, order_id, quantity)`, or `handleReturn` in PHP.

    Args:
        migration: SQL that changes the schema first. Separate statements with semicolons.
    """
    server = resolve(database, "postgresql")
    scripts = [migration] if isinstance(migration, str) else migration
    statements = [sql for script in scripts for sql in split(script, server.dialect) if sql.strip()]
    mark = grade_function(
        answer,
        lambda handler: returns.grade(handler, server, statements),
        "handleReturn",
        REDIS,
        DB,
    )
    return with_hints(mark, answer, server)


@tracked("flash-sale")
def flash_sale(answer: Worker | PhpSource) -> Mark:
    """Grade code that sells one item: `buy(me)`, or `buy($redis, $customer)` in PHP.

    A sale decrements the Redis key `stock` and appends one entry to the list `orders`. PHP may
    also be a whole script that connects to Redis by itself.
    """
    if is_php(answer):
        return grade_php(answer, lambda php: _grade_sale(_php_customer(php)))
    return _grade_sale(python_function(answer)) if callable(answer) else _NOT_AN_ANSWER


def _php_customer(php: PhpAnswer) -> _Customer:
    if re.search(rb"REDIS_(HOST|PORT|URL)", php.path.read_bytes()):
        return php.script
    return lambda *, delay_s=0: php.function("buy", REDIS)("customer", delay_s=delay_s)


def _scenario(message: str, *, stock: int, min_orders: int = 0, **bounds: Any) -> Criterion:
    def setup(lab: Lab) -> None:
        lab.redis.set("stock", stock)

    def check(lab: Lab) -> str | None:
        if lab.redis.type("orders") not in ("list", "none"):
            return "orders must be a Redis list, written with RPUSH"
        orders, left = lab.redis.llen("orders"), lab.redis.get("stock")
        if orders > stock:
            return f"the shop sold {orders} but had {stock} in stock"
        if left != str(stock - orders):
            return f"the stock was {stock} and is now {left}, but the number of orders is {orders}"
        if orders < min_orders:
            return f"a customer was turned away with {left} still in stock"
        return None

    # No write is required as evidence: a correct worker may change nothing when sold out.
    invariant = Invariant("Every item is in stock or in exactly one order", at_end=check, needs=())
    return Criterion(message, {"setup": setup, "check": invariant, "pauses": 0, **bounds})


def _grade_sale(customer: _Customer) -> Mark:
    worker = customer()
    sequential = {"A": worker, "B": customer(delay_s=3600)}
    normal = "Each customer should get one item while there is stock."
    sold_out = "When the item is sold out, the stock and the orders must stay unchanged."
    race = "There is a race condition when two customers buy concurrently."
    crowd = "Your code works for two concurrent customers, but not for three."
    held = "A finished sale must not block the next customer. Do you release your lock?"
    pause = "Your code fails when a worker pauses. A lease can expire before its holder writes."
    partial = "A crash leaves a sale half done. The check and both writes must be atomic."
    blocked = "An hour after a crash, the sale is still blocked. Does your lock have a short TTL?"
    scenarios: list[tuple[Any, Criterion]] = [
        (sequential, _scenario(normal, stock=3, min_orders=2)),
        (worker, _scenario(sold_out, stock=0)),
        (worker, _scenario(race, stock=1, min_orders=1)),
        (worker, _scenario(race, stock=2, min_orders=1)),
        (worker, _scenario(pause, stock=1, pauses=1)),
        (worker, _scenario(pause, stock=2, pauses=1)),
        (worker, _scenario(partial, stock=1, faults="!")),
        (sequential, _scenario(blocked, stock=1, min_orders=1, faults="A!")),
        (worker, _scenario(partial, stock=1, pauses=1, faults="!")),
        ({"A": worker, "B": customer(delay_s=0.5)}, _scenario(held, stock=2, min_orders=2)),
        (dict.fromkeys("ABC", worker), _scenario(crowd, stock=2, min_orders=1)),
    ]
    praise = "Even with a pause and a crash, no item is oversold, lost or left locked."
    for workers, criterion in grading_progress.numbered(scenarios):
        mark = mark_fix(workers, [criterion], praise)
        if not mark.solved:
            return mark
    serves_both = mark_fix(worker, [_scenario("", stock=2, min_orders=2)], "").solved
    return Mark(True, praise if serves_both else f"{praise}\n{_TURNS_AWAY}")
