"""Predictions for earlier editions of notebook 07 (timeouts and idempotency).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from lockcompat.notebooks.exercises import nb07
from lockcompat.notebooks.questions.question import Question, invariant_holds
from lockcourse import bugs as faults
from locklab.engine.replay import replay
from locklab.stores import ServiceTimeout

KEYS: dict[str, Callable[[Any, int], str]] = {
    "a new random one for each try": lambda me, order: str(me.token()),
    "the number of the customer": lambda me, order: "Ana",
    "the number of the order": lambda me, order: f"order {order}",
}
NEITHER = "neither of these is safe"


def _safe_retry_policy() -> str:
    return next(
        (
            name
            for name, worker in nb07.RETRY_POLICIES.items()
            if nb07.times_paid(worker) == [1, 1, 1]
        ),
        NEITHER,
    )


def _safe_idempotency_key() -> str:
    """Return the choice of idempotency key that pays each of two orders exactly once."""

    def two_orders(key: Callable[[Any, int], str]) -> Callable[[Any], None]:
        def worker(me: Any) -> None:
            for order in 7, 7, 8:  # order 7 is retried because its first reply is lost
                try:
                    me.shared.bank.send(f"order {order}", key=key(me, order))
                except ServiceTimeout:
                    me.note("no answer")

        return worker

    return next(
        name
        for name, key in KEYS.items()
        if nb07.payments(two_orders(key), "A? t", nb07.bank_with_keys) == ["order 7", "order 8"]
    )


def _row_after_a_crash() -> str:
    case = faults.named("record-rolled-back")
    trace = replay(case.buggy, "A A A A!", setup=case.setup, partial=True)
    row = trace.steps[-1].transition.after.get("db.operation order 7")
    return row.text if row else "there is none"


def _count_after_retry() -> int:
    """Return the result of a first INCR that redis-py retries after a lost reply."""
    trace = replay(lambda me: me.client().incr("visits"), "A? t t A", workers="A")
    return int(trace.pending["A"].value)  # type: ignore[union-attr]


QUESTIONS = {
    "No answer came. What do you do, so that order 7 is paid exactly once?": Question(
        [*nb07.RETRY_POLICIES, NEITHER], _safe_retry_policy
    ),
    "Ana has two orders of 30: number 7 and number 8. Which key pays each of them once?": Question(
        list(KEYS), _safe_idempotency_key
    ),
    "The row is written, the bank pays, the process dies before COMMIT. "
    "What does the row say?": Question(
        ["in progress", "done", "there is none"], _row_after_a_crash
    ),
    "You ask the bank, and it finds no payment. Is it safe to pay again?": Question(
        {True: "yes", False: "no"}, lambda: invariant_holds("looked-up-and-sent-again")
    ),
    "The first visitor comes: INCR visits. The answer is lost. What does incr() return?": Question(
        [1, 2, "it raises TimeoutError"], _count_after_retry
    ),
    "Nobody is paused, nothing fails, the lock is correct. "
    "How often does the daily job run?": Question(
        {True: "once", False: "twice"}, lambda: invariant_holds("runs-twice-per-period")
    ),
}
