"""Say how long a worker stalls in a failing trace, and whether the violation depends on that."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from locklab.drawing.captions import duration
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.option_names import option
from locklab.engine.model.trace import Trace
from locklab.engine.report import Exploration


@dataclass(frozen=True)
class Pause:
    """Time that passes, from `step` on, while a worker that has started could send a command."""

    worker: str
    step: int
    ms: int

    def describe(self, exploration: Exploration | None) -> str:
        """Return the report's line. Only a search can know about the schedules without a pause."""
        stall = f"Pause: {self.worker} stalls for {duration(self.ms)} (step {self.step})."
        without = option("pauses", 0)
        if exploration and exploration.fails_without_pause:
            return f"{stall} Some schedules fail without a pause too; to see one, use {without}."
        if exploration and (
            exploration.without_pauses or not (exploration.stop or exploration.error)
        ):
            return f"{stall} The search found no violation without a pause."
        return f"{stall} Whether the code holds without a pause was not checked; use {without}."


def longest_pause(trace: Trace) -> Pause | None:
    pauses = (pause for worker in trace.worker_names for pause in _pauses_of(worker, trace))
    return max(pauses, key=lambda pause: pause.ms, default=None)


def _pauses_of(worker: str, trace: Trace) -> Iterator[Pause]:
    """A worker was stalled, and not waiting, if the next thing that it does is send a command."""
    last_turn_ms, first_time_step, now_ms = None, 0, 0
    for step in trace.steps[: trace.broken_at]:
        now_ms = step.at_ms
        if any(turn.worker == worker for turn in step.transition.turns):
            sends = step.move.worker == worker and step.transition.command
            if sends and first_time_step and last_turn_ms is not None:
                yield Pause(worker, first_time_step, now_ms - last_turn_ms)
            last_turn_ms, first_time_step = now_ms, 0
        elif step.move.kind == moves.TIME:
            first_time_step = first_time_step or step.number
    if first_time_step and last_turn_ms is not None and isinstance(trace.pending[worker], Command):
        yield Pause(worker, first_time_step, now_ms - last_turn_ms)
