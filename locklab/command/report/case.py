"""A failing trace as each rule in `diagnosis` receives it, and the diagnosis that it returns."""

from collections.abc import Set
from dataclasses import dataclass
from typing import TYPE_CHECKING

from locklab.command.report.advice import Advice, Cause
from locklab.command.report.divergence import Divergence
from locklab.command.report.pauses import Pause
from locklab.command.report.races import Operation
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace

if TYPE_CHECKING:
    from locklab.command.report.locks import Misuse

_ALTERNATIVE = (
    "Even a correct lock can expire. If an overlap does lasting damage, use this pattern."
)
_WITHOUT_LOCK = "Fix: Any lock can expire, so let the database or the service enforce the rule."


@dataclass(frozen=True)
class Diagnosis:
    """The numbers of the steps that matter. `anomaly` and `explanation` are "" if it is unclear."""

    steps: Set[int]
    advice: Advice = Advice.CHECKLIST
    anomaly: str = ""
    explanation: str = ""
    divergence: Divergence | None = None
    pause: Pause | None = None
    misuse: Misuse | None = None
    lock_verdict: str = ""  # the report's line on a lock that is not known to be the cause
    lock_cause: Cause | None = None  # why such a lock did not help
    window: tuple[int, ...] = ()  # the two steps that the differing read fell between
    symptom: str = ""  # a clause on the decisive step, for when an expired lease is the cause

    @property
    def lock(self) -> str:
        """All that is known about the lock, with a label."""
        return str(self.misuse or self.lock_verdict)

    @property
    def causing_misuse(self) -> Misuse | None:
        return None if self.misuse and self.misuse.is_separate else self.misuse

    @property
    def cause(self) -> Cause | None:
        """Why a lock did not prevent this failure."""
        return self.causing_misuse.cause if self.causing_misuse else self.lock_cause

    @property
    def chapter(self) -> str:
        """The notebook on the cause. The advice has its own link, to the checklist."""
        flaw = self.causing_misuse.flaw if self.causing_misuse else None
        return self.cause.chapter(flaw) if self.cause else self.advice.chapter

    @property
    def fix_lines(self) -> list[str]:
        """The fix for the cause of this failure."""
        if misuse := self.causing_misuse:
            return [f"Fix: {misuse.fix}", *filter(None, [misuse.offer])]
        if self.lock_cause is Cause.EXPIRED and not self.advice.summary:
            return [_WITHOUT_LOCK, *self.advice.lines("Fix")]
        return self.advice.lines("Fix")

    @property
    def _pattern_lines(self) -> list[str]:
        """The pattern and its command, if the fix is for the lock instead."""
        return self.advice.lines("Pattern") if self.causing_misuse and self.advice.pattern else []

    @property
    def alternative(self) -> list[str]:
        """After the fix for a lock, the reason and the command for a pattern without one."""
        is_lock = self.advice.pattern.endswith(("redis_lock", "single_flight"))
        return (
            [_ALTERNATIVE, self._pattern_lines[-1]] if self._pattern_lines and not is_lock else []
        )

    @property
    def closing_lines(self) -> list[str]:
        """Further reading."""
        lines = [*self.alternative[:1], *self._pattern_lines]
        if cause := self.cause:
            lines.append(f"More on this cause: {cause.link}")
        return [*lines, f"Chapter: {self.chapter}"]


@dataclass(frozen=True)
class Case:
    """A failing trace, and what the earlier rules have made of it.

    Attributes:
        accesses: its reads and writes, apart from those of a harmless session or queue.
        earlier: the diagnoses so far. Each has replaced the one before, and the first is empty.
        race: the last one that `diagnosis.RACES` found, once they have all run.
    """

    trace: Trace
    accesses: list[Operation]
    divergences: list[Divergence]
    earlier: tuple[Diagnosis, ...] = (Diagnosis(frozenset()),)
    race: Diagnosis = earlier[0]

    @property
    def current(self) -> Diagnosis:
        return self.earlier[-1]

    @property
    def damaged(self) -> list[Operation]:
        """The accesses to the data that the violation mentions."""
        return [each for each in self.accesses if is_damaged(each, self.trace)]

    @property
    def damage(self) -> list[Operation]:
        """The writes to that data."""
        return [each for each in self.damaged if each.is_write]

    @property
    def has_fault(self) -> bool:
        return any(step.move.is_fault for step in self.trace.steps)

    def damage_after(self, start: Operation) -> list[Operation]:
        """Return a worker's later writes to that data."""
        return [e for e in self.damage if e.worker == start.worker and e.step > start.step]


def is_damaged(access: Operation, trace: Trace) -> bool:
    """Whether the key or table is among the violation's data."""
    command = access.exchange.command
    if command.statement:
        return trace.violation.concerns_table(command.store, access.target)
    return trace.violation.concerns_key(access.target)


def last_writes(accesses: list[Operation]) -> set[int]:
    return set({each.worker: each.step for each in accesses if each.is_write}.values())


def steps_with(trace: Trace, *events: str) -> set[int]:
    """Return the steps with one of these events. An email counts as an effect."""
    return {
        step.number
        for step in trace.steps
        for turn in step.transition.turns
        if any(("effect" if event.email else event.name) in events for event in turn.events)
    }


def quoted(access: Operation) -> str:
    return f'"{apply_display_names(access.name)}"'
