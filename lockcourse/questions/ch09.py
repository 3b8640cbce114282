"""Predictions for chapter 09, Testing and monitoring."""

from __future__ import annotations

from lockcourse.exercises.ch09 import checkout, credit_adds_up, customer
from lockcourse.questions import Choice, Question
from lockcourse.stress import stress_test


def _stress_test_result() -> str:
    worker = checkout(check_version=False)
    failures = stress_test(
        worker, setup=customer, check=credit_adds_up, runs=5_000, mean_delay_ms=20
    )
    return "none" if failures == 0 else "few" if failures < 100 else "many"


QUESTIONS = {
    "09-stress": Question(
        "We run two concurrent purchases 5,000 times, with a random delay of 20 ms on average "
        "before each command. How many runs end with the wrong credit?",
        [
            Choice(
                "none",
                "None",
                "The bug needs a worker to outlive its 10-second lease. Delays of around 20 ms "
                "never come close to that, so the lock works in every run.",
            ),
            Choice(
                "few",
                "A handful",
                "Repetition finds races that need only unlucky ordering. This one also needs a "
                "10-second pause, which is 500 times the average delay.",
            ),
            Choice(
                "many",
                "Hundreds or more",
                "That would happen without the lock. With it, a worker that arrives during the "
                "other's purchase is turned away, as long as the lease lasts.",
            ),
        ],
        _stress_test_result,
    ),
}
