"""Predictions for earlier editions of notebook 09 (testing and monitoring).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.bugs.random_arrivals import collisions
from lockcompat.notebooks.questions.question import Question
from lockcompat.notebooks.services import SYSTEMS

QUESTIONS = {
    "GET, 1 ms later SET, and two requests in the same second: how often do both get in?": Question(
        ["never", "20 times in 10,000", "1,000 times in 10,000", "6,700 times in 10,000"],
        lambda: f"{collisions([1])[1]:,} times in 10,000",
    ),
    "Busy has gone up, and the lock is held as long as before. "
    "What do you look at first?": Question(
        {
            "more traffic": "the traffic, or whether one key locks too many things",
            "more work inside the lock": "what is done while the lock is held",
            "a lease that is too short": "the lease time",
        },
        lambda: SYSTEMS["A"],
    ),
}
