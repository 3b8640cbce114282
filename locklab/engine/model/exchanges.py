"""Pair each command of a trace with its reply, which arrives in a later step if it blocked."""

from dataclasses import dataclass

from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.trace import Step, Trace


@dataclass
class Exchange:
    """A worker's command. `reply` is what the worker received in the step `completed`, if any."""

    worker: str
    command: Command
    sent: Step
    completed: Step
    reply: bytes | None


def exchanges(trace: Trace) -> list[Exchange]:
    """Return the commands of all workers, in the order in which they were sent."""
    result: list[Exchange] = []
    latest: dict[str, Exchange] = {}  # by connection
    for step in trace.steps:
        command, move = step.transition.command, step.move
        if command and move.worker and move.kind != moves.LATE_REQUEST:
            reply = step.transition.reply if move.kind == moves.RUN else None
            latest[command.session] = Exchange(move.worker, command, step, step, reply)
            result.append(latest[command.session])
        for turn in step.transition.turns:
            if turn.unblocked and (blocked := latest.get(turn.unblocked.command.session)):
                blocked.completed, received = step, turn.unblocked.reply
                blocked.reply = received if isinstance(received, bytes) else None
    return result
