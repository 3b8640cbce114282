"""Predictions for earlier editions of notebook 02 (releasing and renewing a lock).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import NEVER, Question, counterexample_length
from lockcourse import bugs as faults
from lockcourse.bugs.redis_py import locked
from locklab.engine.replay import replay


def _stale_release_reply() -> str:
    """Return the reply to a stale holder's release when all workers share one token."""
    worker = faults.named("process-id-as-token").buggy
    return replay(worker, "A A t B A", partial=True).steps[-1].reply


def _acquires_after_lost_reply() -> bool:
    """Whether redis-py's acquire() succeeds when the client retries after a lost reply."""
    trace = replay(locked(client=True, timeout=20, blocking=False), "A? t t A", partial=True)
    return "A enters the critical section" in trace.steps[-1].notes


QUESTIONS = {
    "A plain DEL removed B's lock in five letters. "
    "How many does it take if A compares first?": Question(
        ["5", "6", "8", NEVER], lambda: counterexample_length("check-then-delete")
    ),
    "In each container the process has the number 1. It is the token. "
    "Whose lock can A delete?": Question(
        {"0": "only its own", "1": "also B's"}, _stale_release_reply
    ),
    "A is late, and B has the lock. Now A runs PEXPIRE. Whose lease gets longer?": Question(
        {NEVER: "A's", "5": "B's"}, lambda: counterexample_length("blind-renewal")
    ),
    "The reply to SET is lost, and the client asks again. What does acquire() return?": Question(
        [True, False], _acquires_after_lost_reply
    ),
}
