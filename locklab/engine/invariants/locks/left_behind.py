"""A lock that is released on one path, but not on another.

    if redis.set("lock", token, nx=True, ex=3600):
        if redis.exists("rates"):
            return                  # Nobody gets the lock for an hour.
        redis.setex("rates", 60, fetch())
        release()

That is only a doubt, because a cooldown that is lifted after a failure looks the same.

Known gap: no error is injected into the work, so a missing `finally` shows only if the work
throws with the given data.
"""

from typing import NamedTuple

from locklab.engine.invariants.locks.leases import Lease, lease_spans
from locklab.engine.invariants.locks.work import key_name
from locklab.engine.model.commands import Ended
from locklab.engine.model.formatting import shortened
from locklab.engine.model.redaction import describe_ending
from locklab.engine.model.trace import Step, Trace

_LAST_STEPS = 4
_PART_LENGTH = 100


class LeftBehind(NamedTuple):
    """A lease whose worker has ended. `trace` is None if its schedule cannot be replayed."""

    lease: Lease
    ended: Ended
    trace: Trace | None = None

    @property
    def steps(self) -> dict[str, Step]:
        """The acquisition and the worker's last commands, by their lines in a report."""
        steps = self.trace.steps if self.trace else ()
        spans = lease_spans((step.transition for step in steps), frozenset({self.lease.key}))
        start = max((e.start for e in spans if (e.worker, e.key) == self.lease), default=1)
        own = [e for e in steps[start - 1 :] if e.move.worker == self.lease.worker and e.command]
        return {_line(step.redacted()): step for step in own[:1] + own[-_LAST_STEPS:]}

    @property
    def warning(self) -> str:
        path = ", after these steps:" if self.trace else "."
        return (
            f"Warning: {key_name(self.lease.key)} is not always released, so it can keep every "
            "worker out until it expires. Unless you keep it on purpose, for example to prevent a "
            f"repeat, release it in a finally block. {self.lease.worker} still held it when it "
            f"{describe_ending(self.ended)}{path}"
        )

    def __str__(self) -> str:
        return "\n  ".join([self.warning, *self.steps])


def _line(step: Step) -> str:
    return " -> ".join(shortened(part, _PART_LENGTH) for part in (step.command, step.reply))
