"""Recognize a worker that fails because it does not expect the lock to be busy.

For example, `Cache::lock()->get($callback)` skips its callback, and the caller uses the result.
"""

from collections.abc import Iterator
from typing import NamedTuple

from locklab.command.report.locks import locks_in, uses_of
from locklab.engine.invariants.locks.leases import LeaseSpan
from locklab.engine.invariants.serial.outcome.conflicts import is_refusal
from locklab.engine.model.commands import RAISED, Ended
from locklab.engine.model.exchanges import Exchange
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace
from locklab.web.responses.response import response_in


class FatalRefusal(NamedTuple):
    """Another worker's `lock`, and the failed worker's first `attempt` to acquire it."""

    lock: LeaseSpan
    attempt: Exchange

    @property
    def steps(self) -> set[int]:
        return {self.lock.start, self.attempt.sent.number}

    def __str__(self) -> str:
        worker, name = self.attempt.worker, apply_display_names(self.lock.key)
        return (
            f'{worker} did not get "{name}" (step {self.attempt.sent.number}), because '
            f"{self.lock.worker} held it (step {self.lock.start}). {worker} then failed."
        )


def fatal_refusals(trace: Trace) -> Iterator[FatalRefusal]:
    """Yield the locks that a worker never got, if the violation is that worker's failure."""
    if any(step.move.is_fault for step in trace.steps):
        return
    locks = locks_in(trace)
    for lock in locks:
        holders = {each.worker for each in locks if each.key == lock.key}
        for use in uses_of(lock.key, trace):
            is_busy = (
                lock.covers(use.sent.number) and use.reply and is_refusal(use.command, use.reply)
            )
            if is_busy and use.worker not in holders and _has_failed(use.worker, trace):
                yield FatalRefusal(lock, use)


def _has_failed(worker: str, trace: Trace) -> bool:
    ended = trace.pending[worker]
    if not (isinstance(ended, Ended) and trace.violation.blames(worker)):
        return False
    response = response_in(ended)
    return response.is_failure if response else ended.how == RAISED
