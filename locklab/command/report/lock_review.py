"""Say whether a failure comes from a mistake in a lock, or from a stall that no lock survives.

Every lock with a TTL fails if its holder stalls, and the search often finds that first. A second
search, for `correct_lock`, shows what it hides. That changes only the report, never the verdict.
"""

import re
from collections.abc import Callable
from dataclasses import replace

from locklab.command.replay_line import command_line
from locklab.command.report.content import Failure
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.locks import locks_in, overwritten_locks, uses_of
from locklab.command.report.sql_locks import SqlLock
from locklab.engine.invariants.locks.findings import Flaw
from locklab.engine.invariants.locks.work import key_name
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import duration
from locklab.engine.model.trace import Trace
from locklab.engine.report import GAVE_UP, HOLDS, Exploration
from locklab.web.responses.summary import responses_in

_STEP_NUMBER = re.compile(r" \(step \d+\)")
_CHOICE = "If a rare overlap is tolerable, use --check correct-lock --pauses 0."


def reviewed(
    failure: Failure, search: Exploration, check_lock: Callable[[], Exploration]
) -> Failure:
    """Add the verdict on the lock, if the trace has a lock and does not show its mistake."""
    trace, diagnosis = failure.trace, failure.diagnosis
    in_redis = (each for each in locks_in(trace) if not isinstance(each, SqlLock))
    expired = [each for each in in_redis if each.has_expired and each.end in diagnosis.steps]
    is_expiry = diagnosis.anomaly == "expired lease" and bool(expired)
    if diagnosis.lock or search.locks or not (is_expiry or overwritten_locks(trace)):
        return failure
    try:
        review = None if is_expiry and _is_framework_lock(expired[0].key, trace) else check_lock()
    except LabkitError:  # the program may not cope with a timeout, but the verdict stands
        return failure
    other = review.counterexample if review else None
    if other and (found := _with_mistake(failure, other.trace)):
        return found
    if not is_expiry:
        return failure
    if other:
        problem = other.reason.rstrip(".")
        failure = replace(failure, other_mistake=f"even if no lease expires, {problem}")
    stall = f"{expired[0].worker} stalls beyond the TTL of {duration(expired[0].ttl_ms or 0)}"
    text = f"Lock: {_verdict(review, stall, search.without_pauses is not None)}"
    return replace(
        failure, diagnosis=replace(diagnosis, lock_verdict=text), lock_command=_command()
    )


def _is_framework_lock(key: str, trace: Trace) -> bool:
    """Whether a request releases its lock with a script, as a framework does.

    Such a lock rarely has a mistake, and its review takes four times as many runs as the search.
    """
    has_script = any(each.command.script for each in uses_of(key, trace))
    return has_script and bool(responses_in(trace.pending))


def _with_mistake(failure: Failure, other: Trace) -> Failure | None:
    """The other schedule's mistake is the cause of this failure only if this schedule has it."""
    trace, own, found = failure.trace, failure.diagnosis, diagnose(other)
    if not (misuse := found.misuse):
        return None
    problem = _STEP_NUMBER.sub("", misuse.problem or str(other.broken).rstrip("."))
    failure = replace(failure, lock_command=_command())
    if misuse.flaw is Flaw.NOT_ATOMIC and misuse.key in overwritten_locks(trace):
        # The workers may have the opposite roles in the other schedule.
        problem = f"the acquisition is not atomic, so two workers held {key_name(misuse.key)}"
        diagnosis = replace(
            own,
            steps=own.steps | {each.sent.number for each in uses_of(misuse.key, trace)},
            misuse=misuse._replace(problem=problem),
            advice=own.advice if own.advice.pattern else found.advice,
        )
        return replace(failure, diagnosis=diagnosis)
    misuse = misuse._replace(problem=problem, is_separate=True)
    return replace(failure, diagnosis=replace(own, misuse=misuse), other_mistake=problem)


def _verdict(review: Exploration | None, stall: str, needs_pause: bool) -> str:
    if review and review.counterexample:
        return f"The code also fails while no lease expires: {review.counterexample.reason}."
    if review and review.verdict == HOLDS:
        only = "only " if needs_pause else ""
        return f"No mistake was found in the lock. This fails {only}if {stall}. {_CHOICE}"
    is_slow = review is None or review.verdict == GAVE_UP
    why = "that takes longer" if is_slow else "that search is undecided"
    return f"This fails if {stall}. The lock itself was not checked, because {why}. {_CHOICE}"


def _command() -> str:
    """Repeat the review's own search. Pauses would add minutes for a lock that polls."""
    replaced = "--check", "--faults", "--pauses"
    return command_line("--check", "correct-lock", "--pauses", "0", without=replaced)
