"""Predictions for earlier editions of notebook 08 (Redis failures).

Readers' copies of that notebook look up each question by its exact text, so the questions and their
choices keep their original wording.
"""

from __future__ import annotations

from typing import Any

from lockcompat.notebooks.questions.question import Question, invariant_holds
from lockcourse.bugs.cases import quorum
from lockcourse.bugs.workers import correct_worker
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.replay import replay


def _owner_after_the_failover() -> str:
    trace = replay(correct_worker, "A A A f", partial=True)
    return trace.steps[-1].transition.after["lock"].text[0]


def _evicted() -> str:
    def caches_and_locks(me: Any) -> None:
        me.redis.set("page:1", "cached, without a TTL")
        me.redis.set("lock", me.name, nx=True, px=100)

    return replay(caches_and_locks, "A A e", partial=True).steps[-1].notes[0]


def _redlock_violations() -> tuple[bool, bool]:
    """Return whether (a restart, a pause) breaks Redlock while A holds two of three servers."""
    restarts = quorum.with_a_restart(quorum.redlock, quorum.restart)
    runs = (restarts, "A A A R B B B B A"), (quorum.redlock, "A A A A t B B B B")
    after_restart, after_pause = (
        replay(
            worker, schedule, setup=quorum.three_servers, check=mutual_exclusion, partial=True
        ).broken
        is not None
        for worker, schedule in runs
    )
    return after_restart, after_pause


QUESTIONS = {
    "A's release was the last change, and the replica has not seen it. "
    "Who has the lock now?": Question(
        {"nobody": "nobody", "A": "A, who has gone", "B": "B"}, _owner_after_the_failover
    ),
    "A replica has confirmed A's lock. Then the primary fails. "
    "Can A still write after B?": Question(
        {True: "no, the lock is safe now", False: "yes"},
        lambda: invariant_holds("acknowledged-by-another-replica"),
    ),
    "Your cached pages have no TTL, and the memory is full. What does Redis remove?": Question(
        {
            "page:1 is gone": "a cached page",
            "lock is gone": "the lock",
            "nothing": "nothing: writes fail",
        },
        _evicted,
    ),
    "A has the lock from two of three servers. What can let B in as well?": Question(
        {
            (True, False): "a restart without the keys",
            (False, True): "a pause",
            (True, True): "either of them",
            (False, False): "neither",
        },
        _redlock_violations,
    ),
}
