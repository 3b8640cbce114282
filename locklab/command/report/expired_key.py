"""Recognize a key that expires between two commands, such as EXISTS and INCR.

The second command then creates it again, without its contents and without its TTL. That needs no
other worker. A plain SET does not count, because it does the same whether or not the key exists.
"""

from collections.abc import Iterator
from typing import NamedTuple

from locklab.command.report.locks import uses_of
from locklab.command.report.races import Operation
from locklab.engine.model import schedule as moves
from locklab.engine.model.exchanges import Exchange
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.redis_calls import Action
from locklab.engine.model.trace import Trace


class ExpiredKey(NamedTuple):
    """A worker's `check` left the key in place, but it was gone at that worker's next `write`."""

    check: Exchange
    expired: int
    write: Operation
    lost_ttl: bool

    @property
    def steps(self) -> set[int]:
        return {self.check.sent.number, self.expired, self.write.step}

    def __str__(self) -> str:
        check, write = self.check, self.write
        return (
            f'"{apply_display_names(write.target)}" expired (step {self.expired}) between '
            f"{check.worker}'s {check.command.name} (step {check.sent.number}) and its "
            f"{write.exchange.command.name} (step {write.step}), which created it again without "
            f"{'a TTL' if self.lost_ttl else 'its old contents'}."
        )


def expired_keys(trace: Trace, damage: list[Operation]) -> Iterator[ExpiredKey]:
    """`damage` has the writes to the data that the violation mentions."""
    for write in filter(_builds_on_missing_key, damage):
        key = write.target
        own = (each for each in reversed(uses_of(key, trace)) if each.worker == write.worker)
        if not (check := next((each for each in own if each.sent.number < write.step), None)):
            continue
        since = trace.steps[check.sent.number - 1 : write.step]
        gone = next((step for step in since if key not in step.transition.after), None)
        if gone and gone.move.kind == moves.TIME:
            final = trace.steps[-1].transition.after.get(key)
            yield ExpiredKey(check, gone.number, write, bool(final and not final.expires_at_ms))


def _builds_on_missing_key(write: Operation) -> bool:
    """Whether a write builds on a Redis key that does not exist."""
    step = write.exchange.sent.transition
    return write.target not in step.before and any(
        each.action in (Action.INCREMENT, Action.UPDATE)
        or (each.action.writes and (each.member or b"KEEPTTL" in each.call.options))
        for each in step.accesses
        if each.key == write.target and not each.call.in_script
    )
