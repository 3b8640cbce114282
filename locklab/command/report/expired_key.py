"""Recognize a key that expires between two commands, such as EXISTS and INCR.

The second command then creates it again, without its contents and without its TTL. That needs no
other worker. A plain SET does not count, because it does the same whether or not the key exists.
"""

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, quoted
from locklab.command.report.locks import uses_of
from locklab.command.report.races import Operation
from locklab.engine.model import schedule as moves
from locklab.engine.model.redis_calls import Action


def expired_key(case: Case) -> Diagnosis | None:
    """It replaces a race only if the key has lost its TTL, which no race explains."""
    trace = case.trace
    for write in filter(_builds_on_missing_key, case.damage):
        key = write.target
        own = (each for each in reversed(uses_of(key, trace)) if each.worker == write.worker)
        if not (check := next((each for each in own if each.sent.number < write.step), None)):
            continue
        since = trace.steps[check.sent.number - 1 : write.step]
        gone = next((step for step in since if key not in step.transition.after), None)
        if not (gone and gone.move.kind == moves.TIME):
            continue
        final = trace.steps[-1].transition.after.get(key)
        lost_ttl = final and not final.expires_at_ms
        if lost_ttl or not case.current.anomaly:
            explanation = (
                f"{quoted(write)} expired (step {gone.number}) between {check.worker}'s "
                f"{check.command.name} (step {check.sent.number}) and its "
                f"{write.exchange.command.name} (step {write.step}), which created it again "
                f"without {'a TTL' if lost_ttl else 'its old contents'}."
            )
            steps = {check.sent.number, gone.number, write.step}
            return Diagnosis(steps, Advice.SCRIPT_BEFORE_EXPIRY, "expired key", explanation)
    return None


def _builds_on_missing_key(write: Operation) -> bool:
    """Whether a write builds on a Redis key that does not exist."""
    step = write.exchange.sent.transition
    return write.target not in step.before and any(
        each.action in (Action.INCREMENT, Action.UPDATE)
        or (each.action.writes and (each.member or b"KEEPTTL" in each.call.options))
        for each in step.accesses
        if each.key == write.target and not each.call.in_script
    )
