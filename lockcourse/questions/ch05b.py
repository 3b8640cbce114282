"""Predictions for chapter 05b."""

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
}
