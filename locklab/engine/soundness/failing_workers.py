"""Detect workers that always raise an exception, and so never reach the code under test.

A worker that fails only in some schedules, such as when the lock is busy, is not reported.
"""

from __future__ import annotations

from collections.abc import Iterator

from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model.commands import RAISED, Ended
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import WORKERS, StateSpace


def constant_failures(evidence: Evidence) -> Iterator[Doubt]:
    """Report workers that never return, and a critical section that always ends in an error."""
    returning_workers = {worker for worker, _ in evidence.returned}
    section_succeeded = any(entered for _, entered in evidence.returned)
    for (worker, entered), outcome in evidence.raised.items():
        details = {"worker": worker, "error": outcome.reason.rstrip(".")}
        if worker not in returning_workers:
            yield Doubt(Reason.WORKER_ALWAYS_FAILS, details)
        elif entered and not section_succeeded:
            yield Doubt(Reason.SECTION_ALWAYS_FAILS, details)


def find_failure_when_alone(space: StateSpace, max_steps: int) -> Doubt | None:
    """Report if every worker raises an exception when it is the only one to run."""
    errors = []
    for worker in space.worker_names:
        outcome = _run_alone(space, worker, max_steps)
        if outcome is None or outcome.how != RAISED:
            return None
        errors.append(outcome.reason.rstrip("."))
    return Doubt(Reason.WORKERS_FAIL_ALONE, {"error": errors[0]})


def _run_alone(space: StateSpace, worker: str, max_steps: int) -> Ended | None:
    """Return the worker's outcome, or None if it has to wait or exceeds `max_steps`."""
    state, index = space.start, WORKERS + space.worker_names.index(worker)
    for _ in range(max_steps):
        if (outcome := space.reply_tree.nodes[state[index]].ended) is not None:
            return outcome
        move = next((move for move in space.runnable(state) if move.worker == worker), None)
        if move is None or (after := space.after(state, move)) is None:
            return None
        state = after
    return None
