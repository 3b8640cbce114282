"""Predictions for earlier editions of notebook 05b (transaction pitfalls).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.bugs.calling import ready_at_ms
from lockcompat.notebooks.questions.question import Question
from lockcompat.stores.busy_timeout import ALL_OF_IT, AT_ONCE, locked_out

QUESTIONS = {
    "BEGIN, SELECT, UPDATE, with a time-out of one second. When does the UPDATE give up?": Question(
        {ALL_OF_IT: "after a second", AT_ONCE: "at once"},
        lambda: locked_out("BEGIN").partition(", ")[2],
    ),
    "A calls the bank inside its transaction. "
    "When can B cancel order 2? (This is SQLite.)": Question(
        {0: "at once, it is another row", 2000: "when the bank has answered"},
        lambda: ready_at_ms(inside=True)["B"],
    ),
}
