"""Predictions for chapter 00."""

from __future__ import annotations

from lockcourse.exercises.ch00 import final_credit
from lockcourse.questions import Choice, Question

QUESTIONS = {
    "00-take-turns": Question(
        "The credit starts at 100. What is it after the schedule A B A B?",
        [
            Choice(
                40,
                "40",
                "For the credit to reach 40, B would have to read it after A has written 70.",
            ),
            Choice(70, "70", "Both workers read 100 before either one writes, so both write 70."),
            Choice(
                100,
                "100, because Redis rejects the conflicting writes",
                "Redis does not know that a SET depends on an earlier GET. It accepts both writes.",
            ),
        ],
        lambda: final_credit("A B A B", "AB"),
    ),
}
