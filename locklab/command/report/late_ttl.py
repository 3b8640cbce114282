"""Recognize a key that gets its TTL only from a second command, such as INCR and then EXPIRE."""

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import differences
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Trace

_SETS_TTL = {"EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"}


def sets_ttl_separately(key: str, trace: Trace) -> bool:
    """Whether a worker sends EXPIRE for this key, is about to, or does so in a serial run."""
    serial = (step for steps in trace.serial_runs.values() for step in steps)
    sent = (step.command for step in (*(each.transition for each in trace.steps), *serial))
    return any(
        isinstance(each, Command) and each.name in _SETS_TTL and mentions_key(each, key)
        for each in (*sent, *trace.pending.values())
    )


def missing_ttl(case: Case) -> Diagnosis | None:
    """Find a damaged key that a crashed worker has left without a TTL until the end."""
    trace = case.trace
    for crash in (step for step in trace.steps if step.move.kind == moves.CRASH):
        own = (
            step for step in trace.steps[: crash.number] if step.move.worker == crash.move.worker
        )
        for step in own:
            before, after = differences(step.transition.before, step.transition.after)
            for key in filter(trace.violation.concerns_key, sorted(after.keys() - before.keys())):
                final = trace.steps[-1].transition.after.get(key)
                if final and final.expires_at_ms is None and sets_ttl_separately(key, trace):
                    explanation = (
                        f'{crash.move.worker} created "{apply_display_names(key)}" (step '
                        f"{step.number}), and crashed before the command that sets its TTL (step "
                        f"{crash.number}), so Redis will never expire it."
                    )
                    steps = {step.number, crash.number}
                    return Diagnosis(steps, Advice.ATOMIC_TTL, "missing TTL", explanation)
    return None
