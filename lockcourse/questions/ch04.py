"""Predictions for chapter 04, Fencing tokens."""

from collections.abc import Callable

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite


def _customer(lab: Lab) -> None:
    lab.shared.db = sqlite(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, fence BIGINT)",
        "INSERT INTO customers VALUES (1, 100, 0)",
    )


def _claim_and_deduct(me: Me) -> bool:
    db, fence = me.shared.db, me.redis.incr("fence:credit")
    claim = "UPDATE customers SET fence = ? WHERE id = 1 AND fence < ?"
    if not db.execute(claim, fence, fence).rowcount:
        return False
    credit = db.execute("SELECT credit FROM customers WHERE id = 1").value
    write = "UPDATE customers SET credit = ? WHERE id = 1 AND fence = ?"
    return bool(db.execute(write, credit - 30, fence).rowcount)


def _accepted_writers(worker: Callable[[Me], bool], schedule: str) -> str:
    accepted: set[str] = set()

    def record(lab: Lab) -> None:
        accepted.update(worker for worker, wrote in lab.returned.items() if wrote)

    replay(worker, schedule, setup=_customer, check=record)
    return "".join(sorted(accepted))


QUESTIONS = {
    "04-failover": Question(
        "A gets token 1 and claims the row. A failover loses the lock and the increment, so B "
        "acquires the lock and gets token 1 too. Whose write succeeds?",
        [
            Choice(
                "A",
                "Only A's",
                "B's claim needs fence < 1, which is false. The row still contains A's token, "
                "so A's write succeeds.",
            ),
            Choice(
                "B",
                "Only B's",
                "B holds the lock, but the database knows nothing about that. "
                "It only compares tokens, and B's is not higher than the one in the row.",
            ),
            Choice(
                "AB",
                "Both",
                "Both writes would match token 1, but B has to claim the row first, "
                "and a claim needs a strictly higher token.",
            ),
        ],
        lambda: _accepted_writers(_claim_and_deduct, "A A f B B A A"),
    ),
}
