"""Recognize a violation that comes only from a session that expired during a pause.

For example, A reads its session and pauses for 24 minutes. B finds its own session expired, starts
a new one, and finishes first. No serial run has that result, because A would have lost its session
too. Sessions are recognized by their names, so this can only turn "violated" into "undecided".
"""

from locklab.engine.invariants.name_guesses import is_session
from locklab.engine.invariants.serial.outcome.endings import sessions_in
from locklab.engine.invariants.serial.serializability import SerialExecutions, SerialResult
from locklab.engine.model.verdict import Doubt, Reason
from locklab.web.responses.response import response_in

_DIFFERENCE = "a session expired during a pause, and a request then started a new one"
_HINT = (
    "To check the rest, store the sessions in files for this check, or refuse requests that are "
    "not logged in."
)


def find_replaced_session(serial: SerialExecutions, store_state: int) -> Doubt | None:
    """Return a doubt if a session has expired, a new one exists, and all other data matches."""
    now_ms = serial.now_ms(store_state)
    results = serial.results(serial.worker_names, now_ms)
    if not any(_has_expired_session(serial, result, now_ms) for result in results):
        return None
    initial = serial.contents(serial.start)
    for result in results:
        differences = serial.comparison.differences(store_state, result.store_state)
        has_new = any(
            each.actual and each.actual.location[0] not in initial for each in differences
        )
        if has_new and all(is_session(each.record) for each in differences):
            details = {"data": "the requests' sessions", "difference": _DIFFERENCE}
            return Doubt(Reason.BOOKKEEPING_DIFFERS, details, hint=_HINT)
    return None


def _has_expired_session(serial: SerialExecutions, result: SerialResult, now_ms: int) -> bool:
    """Whether a request of this serial run uses a session whose initial TTL has ended by now."""
    initial = serial.contents(serial.start)
    names = (name for run in result.runs if response_in(run.ended) for name in sessions_in(run))
    expiries = (initial[name].expires_at_ms for name in names if name in initial)
    return any(at_ms is not None and at_ms <= now_ms for at_ms in expiries)
