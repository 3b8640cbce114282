"""Say whether a failure comes from a mistake in a lock, or from a stall that no lock survives.

Every lock with a TTL fails if its holder stalls, and the search often finds that first. A second
search, for `correct_lock`, shows what it hides. That changes only the report, never the verdict.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from locklab.command.replay_line import command_line
from locklab.command.report.content import Failure
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.locks import locks_in
from locklab.command.report.terminal import describe_step
from locklab.drawing.captions import duration
from locklab.engine.invariants.locks.leases import lease_spans
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.trace import Trace
from locklab.engine.report import GAVE_UP, HOLDS, Exploration

_MAX_STEPS_SHOWN = 8
_CHOICE = (
    "If a rare overlap is tolerable, check with --check correct-lock; otherwise let the database "
    "enforce the rule."
)


def reviewed(
    failure: Failure, search: Exploration, check_lock: Callable[[], Exploration]
) -> Failure:
    """Add the verdict on the lock, if the trace has a lock and does not show its mistake."""
    trace, diagnosis = failure.trace, failure.diagnosis
    expired = [each for each in locks_in(trace) if each.has_expired and each.end in diagnosis.steps]
    is_expiry = diagnosis.anomaly == "expired lease" and bool(expired)
    if diagnosis.lock or search.locks or not (is_expiry or _may_be_overwritten(trace)):
        return failure
    try:
        review = check_lock()
    except LabkitError:  # the program may not cope with a timeout, but the verdict stands
        return failure
    if review.counterexample and (found := _with_mistake(failure, review.counterexample.trace)):
        return found
    if not is_expiry:
        return failure
    stall = f"{expired[0].worker} stalls beyond the TTL of {duration(expired[0].ttl_ms or 0)}"
    text = f"Lock: {_verdict(review, stall, search.without_pauses is not None)}"
    return replace(
        failure, diagnosis=replace(diagnosis, lock_verdict=text), lock_command=_command()
    )


def _may_be_overwritten(trace: Trace) -> bool:
    """Whether a key that is deleted again was set unconditionally, by two workers."""
    return any(
        each.key in step.transition.overwritten_keys and step.move.worker != each.worker
        for each in lease_spans(step.transition for step in trace.steps)
        if each.end and not (each.is_atomic or each.has_expired)
        for step in trace.steps[each.start : each.end - 1]
    )


def _with_mistake(failure: Failure, other: Trace) -> Failure | None:
    """Quote the other schedule's steps, because this one need not contain the mistake."""
    found = diagnose(other)
    if not (misuse := found.misuse):
        return None
    misuse = misuse._replace(
        problem=misuse.problem or str(other.broken).rstrip("."),
        offer=misuse.offer and f"{misuse.offer} That applies only to --check correct-lock.",
    )
    shown = [s for s in other.steps if s.number in found.steps and s.transition.command]
    quoted = [
        f"  {step.number}  {step.move}  {describe_step(step, in_full=False)}"
        for step in shown[-_MAX_STEPS_SHOWN:]
    ]
    own = failure.diagnosis
    advice = own.advice if own.advice.pattern else found.advice
    return replace(
        failure,
        diagnosis=replace(own, misuse=misuse, advice=advice),
        lock_steps=["A separate search of the lock shows it:", *quoted],
        lock_command=_command(),
    )


def _verdict(review: Exploration, stall: str, needs_pause: bool) -> str:
    if review.counterexample:
        return f"The code also fails while no lease expires: {review.counterexample.reason}."
    if review.verdict == HOLDS:
        only = "only " if needs_pause else ""
        return f"No mistake was found in the lock. This fails {only}if {stall}. {_CHOICE}"
    why = "that takes longer" if review.verdict == GAVE_UP else "that search is undecided"
    return f"This fails if {stall}. The lock itself was not checked, because {why}. {_CHOICE}"


def _command() -> str:
    """Repeat the review's own search. Pauses would add minutes for a lock that polls."""
    replaced = "--check", "--faults", "--pauses"
    return command_line("--check", "correct-lock", "--pauses", "0", without=replaced)
