"""Recognize a worker that fails because it does not expect the lock to be busy.

For example, `Cache::lock()->get($callback)` skips its callback, and the caller uses the result.
"""

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis
from locklab.command.report.locks import locks_in, uses_of
from locklab.engine.invariants.serial.outcome.conflicts import is_refusal
from locklab.engine.model.commands import RAISED, Ended
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace
from locklab.web.responses.response import response_in


def busy_lock(case: Case) -> Diagnosis | None:
    """Find a lock that a worker never got, if the violation is that worker's failure."""
    if case.has_fault:
        return None
    trace = case.trace
    locks = locks_in(trace)
    for lock in locks:
        holders = {each.worker for each in locks if each.key == lock.key}
        for use in uses_of(lock.key, trace):
            is_busy = (
                lock.covers(use.sent.number) and use.reply and is_refusal(use.command, use.reply)
            )
            if is_busy and use.worker not in holders and _has_failed(use.worker, trace):
                explanation = (
                    f'{use.worker} did not get "{apply_display_names(lock.key)}" (step '
                    f"{use.sent.number}), because {lock.worker} held it (step {lock.start}). "
                    f"{use.worker} then failed."
                )
                steps = case.current.steps | {lock.start, use.sent.number}
                return Diagnosis(steps, Advice.BUSY_LOCK, "busy lock", explanation)
    return None


def _has_failed(worker: str, trace: Trace) -> bool:
    ended = trace.pending[worker]
    if not (isinstance(ended, Ended) and trace.violation.blames(worker)):
        return False
    response = response_in(ended)
    return response.is_failure if response else ended.how == RAISED
