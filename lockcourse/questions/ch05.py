"""Predictions for chapter 05."""

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import postgres


def _setup(lab: Lab) -> None:
    lab.shared.db = postgres(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "INSERT INTO customers VALUES (1, 100), (2, 100)",
        "CREATE TABLE redemptions (code TEXT PRIMARY KEY, customer_id INT REFERENCES customers)",
    )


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
}
