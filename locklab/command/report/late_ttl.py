"""Recognize a key that gets its TTL only from a second command, such as INCR and then EXPIRE."""

from collections.abc import Iterator
from typing import NamedTuple

from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import differences
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.trace import Step, Trace

_SETS_TTL = {"EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"}


class MissingTtl(NamedTuple):
    """A worker `created` a key, and crashed before it could set the TTL."""

    key: str
    created: Step
    crash: Step

    def __str__(self) -> str:
        return (
            f'{self.crash.move.worker} created "{apply_display_names(self.key)}" (step '
            f"{self.created.number}), and crashed before the command that sets its TTL (step "
            f"{self.crash.number}), so Redis will never expire it."
        )


def sets_ttl_separately(key: str, trace: Trace) -> bool:
    """Whether a worker sends EXPIRE for this key, is about to, or does so in a serial run."""
    serial = (step for steps in trace.serial_runs.values() for step in steps)
    sent = (step.command for step in (*(each.transition for each in trace.steps), *serial))
    return any(
        isinstance(each, Command) and each.name in _SETS_TTL and mentions_key(each, key)
        for each in (*sent, *trace.pending.values())
    )


def missing_ttls(trace: Trace) -> Iterator[MissingTtl]:
    """Yield the keys that a crashed worker has left without a TTL until the end of the trace."""
    for crash in (step for step in trace.steps if step.move.kind == moves.CRASH):
        own = (
            step for step in trace.steps[: crash.number] if step.move.worker == crash.move.worker
        )
        for step in own:
            before, after = differences(step.transition.before, step.transition.after)
            for key in sorted(after.keys() - before.keys()):
                final = trace.steps[-1].transition.after.get(key)
                if final and final.expires_at_ms is None and sets_ttl_separately(key, trace):
                    yield MissingTtl(key, step, crash)
