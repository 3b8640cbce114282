"""Choose the doubts to report, so that the user can resolve all of them before the next search."""

import re
from collections.abc import Iterable
from dataclasses import replace

from locklab.engine.model.verdict import Doubt, Reason

#: These say that something never happened, which is no news if the workers did not get that far.
_ABSENCES = {
    Reason.NO_WORK_COMPLETED,
    Reason.NO_DATA_CHANGED,
    Reason.DATA_NOT_REACHED,
    Reason.KEY_OPERATION_MISSING,
    Reason.EVENT_MISSING,
    Reason.CAUSE_MISSING,
    Reason.NO_CRASH,
    Reason.NO_FAILURE,
    Reason.SECTION_NOT_ENTERED,
    Reason.SECTION_EMPTY,
    Reason.TOO_FEW_CONTENDERS,
    Reason.CUSTOM_NEED,
    Reason.TIME_NEVER_PASSED,
    Reason.LEASE_NEVER_EXPIRED,
    Reason.STUB_UNUSED,
    Reason.DATABASE_UNUSED,
}
_FAILURES = {
    Reason.WORKER_ALWAYS_FAILS,
    Reason.SECTION_ALWAYS_FAILS,
    Reason.WORKERS_FAIL_ALONE,
    Reason.CHILD_PROCESS_FAILS,
}
#: The doubts that merely follow from another one.
_CONSEQUENCES = {
    **dict.fromkeys(_FAILURES, _ABSENCES),
    Reason.UNSIMULATED_RESOURCE: {Reason.DATABASE_UNUSED},
    Reason.NO_DATA_CHANGED: {Reason.DATA_NOT_REACHED},
    Reason.SECTION_NOT_ENTERED: {Reason.TOO_FEW_CONTENDERS},
    Reason.LOCK_NOT_CONTENDED: {Reason.DIFFERENT_LOCKS},
    Reason.SECTION_EMPTY: {Reason.TOO_FEW_CONTENDERS},
}
#: The check did not run the program as it runs in production, which can explain any other doubt.
_OBSTACLES = _FAILURES | {
    Reason.SIMULATION_ERROR,
    Reason.COMMAND_REJECTED,
    Reason.UNSIMULATED_RESOURCE,
    Reason.SECOND_DATABASE,
    Reason.NO_LOCK,
    Reason.KEY_PER_WORKER,
}
#: These name a mistake in the code.
_MISTAKES = {
    Reason.UNGUARDED_WORK,
    Reason.LOCK_BYPASSED,
    Reason.LEASE_OUTLASTED,
    Reason.IGNORED_FAILURE,
    Reason.SWALLOWED_FAILURE,
    Reason.VIOLATED_WITH_LONGER_PAUSE,
    Reason.VIOLATED_WITH_EXTRA_WORKER,
}
#: These name something wrong that the search saw, but not its cause.
_SYMPTOMS = {
    Reason.WORK_MISSING,
    Reason.UNEXPLAINED_STOP,
    Reason.OUTCOME_DIFFERS,
    Reason.OUTPUT_DIFFERS,
    Reason.LOCK_NOT_CONTENDED,
    Reason.LOCK_GUARDS_NOTHING,
    Reason.WORK_WHEN_REFUSED,
    Reason.LOG_OR_WORK,
    Reason.REPEATED_CALL,
    Reason.CRASH_WHEN_REFUSED,
    Reason.EMPTY_WHEN_REFUSED,
    Reason.WORK_AFTER_RELEASE,
    Reason.DIFFERENT_LOCKS,
}
#: An error of a program starts with the worker and then gives the command line.
_PROGRAM_ERROR = re.compile(r"^Worker [A-Z], ")


def most_specific_first(doubts: Iterable[Doubt]) -> list[Doubt]:
    """Order doubts for a reader: obstacles, mistakes, symptoms, and then the rest as they came.

    A shared file can cause a symptom, because it is not reset between runs. Among equals, a doubt
    with a trace comes first, because a report shows only the trace of its first doubt.
    """
    ranks = _OBSTACLES, _MISTAKES, {Reason.SHARED_FILE}, _SYMPTOMS
    with_trace_first = sorted(doubts, key=lambda doubt: doubt.trace is None)
    return sorted(with_trace_first, key=lambda doubt: [doubt.reason not in rank for rank in ranks])


def is_about_the_code(doubt: Doubt) -> bool:
    """Whether the search saw the code go wrong, which matters more than that it was cut short."""
    return doubt.reason in _MISTAKES | _SYMPTOMS


def independent_doubts(doubts: Iterable[Doubt | None], *, is_complete: bool) -> tuple[Doubt, ...]:
    """Leave out repetitions, and the doubts that follow from an earlier one.

    Args:
        doubts: in order of priority.
        is_complete: whether the search or run came to its end. If not, it cannot show that
            something never or always happens.
    """
    unfounded = set() if is_complete else _ABSENCES | _FAILURES
    by_text: dict[str, Doubt] = {}
    for doubt in filter(None, doubts):
        # An error about a blocked connection has already named the server, and the remedy.
        resources = str(doubt.details.get("resources", ""))
        is_known = resources and any(resources in text for text in by_text)
        if doubt.reason not in unfounded and not is_known:
            by_text.setdefault(_PROGRAM_ERROR.sub("", str(replace(doubt, hint=None))), doubt)
            unfounded |= _CONSEQUENCES.get(doubt.reason, set())
    return tuple(by_text.values())
