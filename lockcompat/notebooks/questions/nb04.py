"""Predictions for earlier editions of notebook 04 (fencing tokens).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import Question, invariant_holds
from lockcourse.bugs.cases import fencing
from locklab.engine.explore import explore

FENCING_CHECKS = {
    "in PHP or Python, before the write": fencing.check_in_the_client,
    "only in the write": fencing.check_on_write,
    "before the read, and in the write": fencing.advance_fence_then_read,
}


def _safe_fencing_check() -> str:
    """Return the first placement of the fencing check that prevents a lost update."""
    return next(
        label
        for label, withdraw in FENCING_CHECKS.items()
        if not explore(
            fencing.withdrawal_worker(withdraw),
            check=fencing.balance_matches_withdrawals,
            setup=fencing.account,
            pauses=1,
        ).violating
    )


QUESTIONS = {
    "B has saved with number 2. Now A saves with number 1. Does the table refuse it?": Question(
        {True: "yes, 1 is smaller than 2", False: "no"}, lambda: invariant_holds("number-ignored")
    ),
    "The new balance depends on the old one. Where must the number be compared?": Question(
        list(FENCING_CHECKS), _safe_fencing_check
    ),
}
