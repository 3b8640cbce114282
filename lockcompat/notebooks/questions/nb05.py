"""Predictions for earlier editions of notebook 05 (database alternatives).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.bugs.nightly_report import nights
from lockcompat.notebooks.questions.question import Question, invariant_holds
from lockcourse.bugs.cases import enforcement
from locklab.engine.explore import explore
from locklab.engine.runtime.handles import Me


def _double_click_outcome() -> str:
    """Classify the outcome of redeeming a voucher in two concurrent SQLite transactions."""

    def redeem_in_transaction(me: Me) -> object:
        db = me.shared.db
        db.execute("BEGIN")
        answer = enforcement.check_then_pay(me)
        db.execute("COMMIT")
        return answer

    result = explore(
        redeem_in_transaction, check=enforcement.paid_once, setup=enforcement.voucher, pauses=0
    )
    return "twice" if result.violating else "error" if result.raised else "once"


QUESTIONS = {
    "All lines are inside a transaction of SQLite. What happens to the two clicks?": Question(
        {
            "once": "one is paid, and the other one sees that",
            "error": "one is paid, and the other one ends with an error",
            "twice": "both are paid",
        },
        _double_click_outcome,
    ),
    "A has the lock in Redis. Can voucher 7 be paid out twice?": Question(
        {True: "no, A has the lock", False: "yes"},
        lambda: invariant_holds("script-without-the-lock"),
    ),
    "With a lock of 20 minutes: in how many of 365 nights is the report made twice?": Question(
        [0, 13, 365], lambda: sum(night.made == 2 for night in nights(365, lease=True))
    ),
}
