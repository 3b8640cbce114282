"""Predictions for earlier editions of notebook 01 (naive locks).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import (
    NEVER,
    Question,
    counterexample_length,
    invariant_holds,
)

QUESTIONS = {
    "How many letters does the shortest order have in which both are inside?": Question(
        ["3", "4", "6", NEVER], lambda: counterexample_length("look-then-take")
    ),
    "A has the lock, and its process dies before EXPIRE. When can B get the lock?": Question(
        {True: "after 10 seconds", False: "never"}, lambda: invariant_holds("take-then-expire")
    ),
}
