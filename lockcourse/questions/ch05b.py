"""Predictions for chapter 05b."""

from __future__ import annotations

from collections.abc import Callable

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import postgres


def _setup(lab: Lab) -> None:
    lab.shared.db = postgres(
        "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
        "INSERT INTO products VALUES (1, 5), (2, 5)",
        "CREATE TABLE invoices (id INT PRIMARY KEY, customer_id INT, due INT)",
        "INSERT INTO invoices VALUES (41, 1, 60)",
    )


def _pay_later(me: Me) -> bool:
    db = me.shared.db
    db.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
    debt: int = db.execute("SELECT SUM(due) FROM invoices WHERE customer_id = 1").value
    allowed = debt + 30 <= 100
    if allowed:
        db.execute("INSERT INTO invoices VALUES (?, 1, 30)", {"A": 42, "B": 43}[me.name])
    db.execute("COMMIT")
    return allowed


def _check_out(me: Me) -> bool:
    db = me.shared.db
    db.execute("BEGIN")
    for product in {"A": [1, 2], "B": [2, 1]}[me.name]:
        db.execute("UPDATE products SET stock = stock - 1 WHERE id = ?", product)
    db.execute("COMMIT")
    return True


def _successes(worker: Callable[[Me], bool], schedule: str) -> int:
    counts: list[int] = []

    def record(lab: Lab) -> None:
        counts.append(sum(lab.returned.values()))

    replay(worker, schedule, setup=_setup, check=record)
    return counts[-1]


def _write_after_a_stale_read() -> str:
    outcomes = {}

    def sell(me: Me) -> None:
        db = me.shared.db
        db.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        db.execute("SELECT due FROM invoices")  # takes the snapshot
        stock = db.execute("SELECT stock FROM products WHERE id = 1").value
        try:
            db.execute("UPDATE products SET stock = ? WHERE id = 1", stock - 1)
            outcomes[me.name] = "stale" if stock == 5 else "fresh"
        except db.Error:
            outcomes[me.name] = "error"
        db.execute("COMMIT")

    replay(sell, "B B A A A A A B B B", setup=_setup)
    return outcomes["B"]


QUESTIONS = {
    "05b-repeatable-read": Question(
        "We run the same schedule on PostgreSQL at REPEATABLE READ. What does B do after A "
        "has committed 70?",
        [
            Choice(
                "error",
                "It reads 100, and its write fails",
                "B's snapshot is stale here too, but PostgreSQL rejects a write to a row that "
                "has changed since the snapshot.",
            ),
            Choice(
                "stale",
                "It reads 100 and writes 70",
                "MySQL allows that, but the same level means something stricter in PostgreSQL.",
            ),
            Choice(
                "fresh",
                "It reads 70 and writes 40",
                "That happens at READ COMMITTED. At this level, B keeps the snapshot from its "
                "price lookup.",
            ),
        ],
        _write_after_a_stale_read,
    ),
    "05b-pay-later": Question(
        "On PostgreSQL at REPEATABLE READ, both workers read a debt of 60 and insert an "
        "invoice. How many of them commit?",
        [
            Choice(2, "Both", "They write different rows, so this level sees no conflict."),
            Choice(
                1,
                "One; the other gets a serialization failure",
                "At this level, that error needs a row that both transactions want to change. "
                "Here, each inserts a row of its own.",
            ),
            Choice(
                0,
                "Neither; they block each other",
                "The reads lock nothing and the new rows have different IDs, so neither waits.",
            ),
        ],
        lambda: _successes(_pay_later, "A A B B A A B B"),
    ),
    "05b-two-carts": Question(
        "A has updated product 1, and B has updated product 2. Each now updates the other "
        "product. What happens?",
        [
            Choice(
                2,
                "Both finish after a short wait",
                "A row stays locked until its transaction ends, and neither can reach COMMIT.",
            ),
            Choice(
                1,
                "One gets an error, and the other finishes",
                "The database detects that they wait for each other, and aborts one of them.",
            ),
            Choice(
                0,
                "Both wait forever",
                "They would, but the database tracks who waits for whom and breaks the cycle.",
            ),
        ],
        lambda: _successes(_check_out, "A A B B A B A"),
    ),
}
