"""Predictions for earlier editions of notebook 10 (choosing a design).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import Question, shortest_schedule
from lockcourse.checklist import decide

#: Checklist answers for selling the last item, with the stock in a single database. They use the
#: keys of checklist model 2: a guarded update, done briefly (dur) under high contention (cont).
LAST_ITEM = {
    "goal": "correct",
    "scope": "one_db",
    "shape": "guard",
    "held": "no",
    "effect": "undoable",
    "busy": "wait",
    "dur": "short",
    "cont": "high",
}


def _double_charge_cause() -> str:
    schedule = shortest_schedule("locked-and-charged-twice")
    return "one after the other" if schedule == "A A A B B B" else "paused"


QUESTIONS = {
    "One item is left, and two customers want it. Which lock do you need?": Question(
        {
            "D09": "a Redis lock with an end",  # that is, with a TTL
            "D05": "a lock on the row",
            "D12": "a queue",
            "D02": "none: one SQL statement",
        },
        lambda: decide(LAST_ITEM).card.short,  # the design ID
    ),
    "A perfect lock protects the charge. Can the order still be charged twice?": Question(
        {
            "no": "no",
            "paused": "yes, if one is paused",
            "one after the other": "yes, one after the other",
        },
        _double_charge_cause,
    ),
}
