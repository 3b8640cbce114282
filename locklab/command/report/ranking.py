"""Rank the steps of a failure, for a report that has room for only a few."""

import enum
from collections.abc import Iterable, Set

from locklab.command.report.case import Diagnosis, is_damaged
from locklab.command.report.diagnosis import intact_sessions
from locklab.command.report.divergence import steps_that_differ
from locklab.command.report.races import Operation, stale_reads
from locklab.engine.model import schedule as moves
from locklab.engine.model.trace import Step, Trace


class _Role(enum.IntEnum):
    """What a step contributes, with the most important first."""

    EVENT = enum.auto()
    LAST_DAMAGE = enum.auto()  # a worker's last write to the wrong value
    DECIDING_READ = enum.auto()
    WRITE = enum.auto()
    PAUSE = enum.auto()
    OTHER = enum.auto()


def ranked_steps(
    trace: Trace, diagnosis: Diagnosis, accesses: list[Operation], cited: Set[int]
) -> tuple[list[Step], list[Step]]:
    """Return the steps that must be shown, and the others, with the most important first.

    Args:
        cited: the numbers of the steps that the report's text mentions.
    """
    required = {*cited, *(step.number for step in trace.steps if step.move.is_fault)}
    required |= {diagnosis.divergence.step} if diagnosis.divergence else set()
    # Every request loads and saves its session, which matters only if that is the wrong value.
    sessions = intact_sessions(trace, accesses)
    routine = {each.step for each in accesses if each.target in sessions}
    reads = [each for each in accesses if not each.is_write]
    writes = [each for each in accesses if each.is_write]
    outdated = _outdated(trace, accesses)
    if diagnosis.anomaly:  # Without one, any read could be a clue.
        routine |= {each.step for each in reads} - outdated - {each.step for each in writes}
    members = {
        _Role.EVENT: {step.number for step in trace.steps if has_event(step)},
        _Role.LAST_DAMAGE: _last(each for each in writes if is_damaged(each, trace)),
        _Role.DECIDING_READ: _last(each for each in reads if each.step in outdated),
        _Role.WRITE: {each.step for each in writes},
        _Role.PAUSE: {step.number for step in trace.steps if step.move.kind == moves.TIME},
    }

    def role(step: Step) -> _Role:
        return next((each for each in members if step.number in members[each]), _Role.OTHER)

    optional = diagnosis.steps - routine - required
    return (
        [step for step in trace.steps if step.number in required],
        sorted((step for step in trace.steps if step.number in optional), key=role),
    )


def has_event(step: Step) -> bool:
    """Whether it has a side effect, or enters a critical section, for example."""
    return any(each.name != "note" for turn in step.transition.turns for each in turn.events)


def _outdated(trace: Trace, accesses: list[Operation]) -> set[int]:
    """Return the steps that get another reply in some serial run, or else that miss a write."""
    differing = (steps_that_differ(trace, steps) for steps in trace.serial_runs.values())
    return set().union(*differing) or {read.step for read, _ in stale_reads(accesses)}


def _last(accesses: Iterable[Operation]) -> set[int]:
    """A worker that reads the same data again, as under a lock, acts on the later read."""
    return set({(each.worker, each.target): each.step for each in accesses}.values())
