"""The final exercise: a flash sale that survives concurrency, a pause and a crash."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from locklab import process
from locklab.command.php import MISSING, WORKER, has_php
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.runtime.handles import Lab, Me

Worker = Callable[[Me], Any]


def flash_sale(answer: Worker | str) -> Mark:
    """Grade a Python worker, or the source of a PHP script, that sells one item.

    A sale decrements the Redis key `stock` and appends one entry to the list `orders`.
    """
    return grade_python_or_php(answer, _grade_sale)


def grade_python_or_php(answer: Worker | str, grade: Callable[[Worker], Mark]) -> Mark:
    """Call `grade` with the answer, after turning PHP source into a worker."""
    if callable(answer):
        return grade(answer)
    if not isinstance(answer, str) or "<?php" not in answer:
        return Mark(False, "Pass a Python function, or a string of PHP that starts with <?php.")
    if os.name != "posix":
        return Mark(False, "On Windows, PHP answers need WSL. You can also answer in Python.")
    if not has_php():
        return Mark(False, f"{MISSING}\nYou can also solve this exercise in Python.")
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, WORKER)
        script.write_text(answer.lstrip(), "utf-8")
        return grade(process(["php", str(script)]))


def an_hour_apart(worker: Worker) -> dict[str, Worker]:
    """Start A now and B an hour later, when any reasonable lease has expired."""
    return _staggered(worker, seconds=3600)


def _staggered(worker: Worker, *, seconds: float) -> dict[str, Worker]:
    def later(me: Me) -> Any:
        me.sleep(seconds)
        return worker(me)

    return {"A": worker, "B": later}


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


def _grade_sale(worker: Worker) -> Mark:
    sequential = an_hour_apart(worker)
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
        (_staggered(worker, seconds=0.5), _scenario(held, stock=2, min_orders=2)),
        (dict.fromkeys("ABC", worker), _scenario(crowd, stock=2, min_orders=1)),
    ]
    praise = "Even with a pause and a crash, no item is oversold, lost or left locked."
    for workers, criterion in scenarios:
        mark = mark_fix(workers, [criterion], praise)
        if not mark.solved:
            return mark
    return Mark(True, praise)
