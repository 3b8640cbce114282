"""Predictions for earlier editions of notebook 03 (lease expiry).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from lockcompat.notebooks.questions.question import Question, invariant_holds
from lockcourse.bugs.workers import raw_lock_worker
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import mutual_exclusion

LEASES = {10_000: "10 seconds", 60_000: "1 minute", 3_600_000: "1 hour"}


def _safe_ttl() -> int | None:
    """Return the shortest listed TTL that preserves mutual exclusion despite a pause, if any."""
    return next(
        (
            ms
            for ms in LEASES
            if not explore(raw_lock_worker(ttl_ms=ms), check=mutual_exclusion, pauses=1).violating
        ),
        None,
    )


QUESTIONS = {
    "Which lease makes it impossible that both are inside?": Question(
        {**LEASES, None: "none of them"}, _safe_ttl
    ),
    "The thread that renews A's lease gets no answer, and ends. "
    "What happens to A's work?": Question(
        {True: "an exception stops it", False: "it goes on, and B comes in"},
        lambda: invariant_holds("helper-dies-unnoticed"),
    ),
}
