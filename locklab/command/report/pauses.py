"""Say how long a worker stalls in a failing trace, and whether the violation depends on that."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import takewhile

from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import removed_names
from locklab.engine.model.formatting import duration
from locklab.engine.model.option_names import option
from locklab.engine.model.trace import Trace
from locklab.engine.report import Exploration


@dataclass(frozen=True)
class Pause:
    """Time that passes, from `step` on, while a worker that has started could send a command."""

    worker: str
    step: int
    ms: int
    seeded: str = ""  # the row or key whose initial deadline ends it

    def describe(self, exploration: Exploration | None) -> str:
        """Return the report's line. Only a search can know about the schedules without a pause."""
        stall = f"Pause: {self.worker} stalls for {duration(self.ms)} (step {self.step})."
        if self.seeded:
            stall = (
                f"Pause: the deadline in {self.seeded} passes while {self.worker} is working (step "
                f"{self.step}). If it starts just before then, a brief delay is enough."
            )
        if exploration and exploration.locks:
            if exploration.tried.pauses:
                return stall
            return (
                f"{stall} This check always tries a slow holder, which is not counted as a pause."
            )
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
    longest = max(pauses, key=lambda pause: pause.ms, default=None)
    return longest and replace(longest, seeded=_seeded_deadline(longest, trace))


def _seeded_deadline(pause: Pause, trace: Trace) -> str:
    """Name a deadline that the pause passes, if it passes none that a worker has set."""
    during = takewhile(lambda step: step.move.worker != pause.worker, trace.steps[pause.step - 1 :])
    names: list[str] = []
    for step in (each.transition for each in during if each.move.kind == moves.TIME):
        passed = sorted({*step.passed_deadlines, *removed_names(step.before, step.after)})
        if not passed or any(trace.start.get(name) != step.before.get(name) for name in passed):
            return ""
        names += passed
    return names[-1] if names else ""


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
