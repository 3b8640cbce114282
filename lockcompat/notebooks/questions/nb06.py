"""Predictions for earlier editions of notebook 06 (contention).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import Question
from lockcourse.bugs.cases.database import charged_once, orders
from lockcourse.bugs.cases.jobs import CHARGES, POLICIES
from lockcourse.bugs.cases.tickets import (
    last_seat,
    reserving_buyer,
    sell,
    sold_once,
    with_a_nightly_job,
)
from lockcourse.bugs.contention import contend
from locklab.engine.explore import explore


def _delays_unrelated_jobs() -> bool:
    """Whether a 10 s retry budget raises the p95 wait of unrelated jobs above one second."""
    run = contend(arrivals_per_s=8, hold_ms=110, budget_ms=10_000, workers=8)
    return run.other_waits.p95 > 1_000


def _sold_twice() -> bool:
    workers = with_a_nightly_job(reserving_buyer(sell))
    return bool(explore(workers, check=sold_once, setup=last_seat, pauses=1).violating)


def _safe_policy() -> str:
    """Return the first retry policy that prevents a double charge without a unique key."""
    for policy, make in POLICIES.items():
        workers = "ABQ" if policy == "stand in line" else "AB"
        worker = make(CHARGES["no key"])
        if not explore(
            worker, workers=workers, check=charged_once, setup=orders, pauses=0
        ).violating:
            return policy
    return "none of them"


QUESTIONS = {
    "The other half of the jobs needs no lock. What changes for these jobs?": Question(
        {False: "nothing", True: "one in 20 waits for more than a second"}, _delays_unrelated_jobs
    ),
    "A's bank takes longer than ten minutes. Can the seat be sold twice?": Question(
        {False: "no, A has claimed it", True: "yes"}, _sold_twice
    ),
    "Two clicks, and a correct lock: with which policy is the order charged only once?": Question(
        [*POLICIES, "none of them"], _safe_policy
    ),
}
