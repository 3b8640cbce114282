"""Predictions for chapter 05."""

from __future__ import annotations

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import postgres

_READ = "SELECT credit FROM customers WHERE id = 1"


def _setup(lab: Lab) -> None:
    lab.shared.db = postgres(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "INSERT INTO customers VALUES (1, 100), (2, 100)",
        "CREATE TABLE redemptions (code TEXT PRIMARY KEY, customer_id INT REFERENCES customers)",
    )


def _buy(me: Me) -> None:
    db = me.shared.db
    db.execute("BEGIN")
    credit = db.execute(_READ).value
    db.execute("UPDATE customers SET credit = ? WHERE id = 1", credit - 30)
    db.execute("COMMIT")


def _final_credit() -> int | str:
    results: list[int | str] = []

    def record(lab: Lab) -> None:
        results.append(lab.shared.db.execute(_READ).value if len(lab.returned) == 2 else "error")

    replay(_buy, "A A B B A B A B", setup=_setup, check=record)
    return results[-1]


def _read_before_commit() -> str:
    values: list[int] = []

    def read(me: Me) -> None:
        values.append(me.shared.db.execute(_READ).value)

    replay({"A": _buy, "B": read}, "A A A B", setup=_setup, partial=True)
    return str(values[-1]) if values else "waits"


def _second_insert() -> str:
    outcomes = {}

    def redeem(me: Me) -> None:
        db, customer = me.shared.db, 1 if me.name == "A" else 2
        db.execute("BEGIN")
        db.execute("SELECT id FROM customers WHERE id = ? FOR UPDATE", customer)
        try:
            db.execute("INSERT INTO redemptions VALUES ('GIFT20', ?)", customer)
            outcomes[me.name] = "succeeds"
        except db.IntegrityError:
            outcomes[me.name] = "fails"
        db.execute("COMMIT")

    replay(redeem, "A A A B B B", setup=_setup, partial=True)
    return outcomes.get("B", "waits")


QUESTIONS = {
    "05-second-insert": Question(
        "A has inserted the redemption, but has not committed. Suppose that B inserts the same "
        "code for another customer. What happens to B's INSERT?",
        [
            Choice(
                "fails",
                "It fails at once",
                "A might still roll back, and then nobody would have redeemed the voucher.",
            ),
            Choice(
                "waits",
                "It waits for A",
                "The database waits to see whether A commits. If A does, B gets a duplicate-key "
                "error. If A rolls back, B's INSERT succeeds.",
            ),
            Choice(
                "succeeds",
                "It succeeds, because B cannot see A's row yet",
                "A SELECT would not see the row, but the unique index also knows about "
                "uncommitted rows.",
            ),
        ],
        _second_insert,
    ),
    "05-two-transactions": Question(
        "The credit is 100. Both workers begin and read it before either writes. What happens?",
        [
            Choice(
                40,
                "Both commit, and 40 is left",
                "That would require B to read after A's commit, but BEGIN does not make "
                "transactions take turns.",
            ),
            Choice(
                "error",
                "The database rejects the second transaction",
                "Stricter settings can do that, but the defaults of PostgreSQL and MySQL do not.",
            ),
            Choice(
                70,
                "Both commit, and 70 is left",
                "A plain SELECT locks nothing, so both workers read 100 and both write 70.",
            ),
        ],
        _final_credit,
    ),
    "05-next-holder": Question(
        "A has written 70 and released the lock, but has not committed. "
        "B acquires the lock and reads the credit. What does B get?",
        [
            Choice(
                "100",
                "100",
                "A plain SELECT returns committed data, and A has not committed its 70 yet.",
            ),
            Choice("70", "70", "Until A commits, only A's own connection can see the 70."),
            Choice(
                "waits",
                "Nothing yet: the SELECT waits for A",
                "A's row lock blocks writes and locking reads, but not a plain SELECT.",
            ),
        ],
        _read_before_commit,
    ),
}
