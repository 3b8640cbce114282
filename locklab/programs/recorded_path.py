"""Find the path through a program's reply trees that one worker took in a trace."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace
from locklab.programs.reply_tree import Node, ReplyTree


class RecordedPath(NamedTuple):
    """A run with the same commands and replies as in the trace.

    Attributes:
        steps: the step number of each node that sends a command.
        mistimed: how often the program read its clock at another time than in the trace.
    """

    nodes: tuple[Node, ...]
    steps: dict[Node, int]
    mistimed: int


def find_path(trees: Iterable[ReplyTree], worker: str, trace: Trace) -> RecordedPath | None:
    """Return the path that matches best, or None if none was recorded."""
    own = [exchange for exchange in exchanges(trace) if exchange.worker == worker]
    if not own:
        return None
    earlier = trace.steps[: own[0].sent.number]
    delay = moves.Move(moves.LATE_START, worker)
    start_ms = max((step.at_ms for step in earlier if step.move == delay), default=0)
    paths: list[RecordedPath] = []
    for tree in trees:
        first: Node | None = tree.first
        while first is not None:
            if first.action:
                paths += _matches(RecordedPath((first,), {}, first.now_ms != start_ms), own)
            first = first.previous
    return min(paths, key=lambda path: (path.mistimed, -len(path.nodes)), default=None)


def _matches(start: RecordedPath, expected: list[Exchange]) -> Iterator[RecordedPath]:
    unfinished = [start]
    while unfinished:
        nodes, steps, mistimed = path = unfinished.pop()
        node = nodes[-1]
        assert node.action
        if len(steps) == len(expected):
            yield path
        elif not isinstance(node.action.pending, Command):
            unfinished += (path._replace(nodes=(*nodes, child)) for child in node.recorded_children)
        elif node.action.pending.argvs == (exchange := expected[len(steps)]).command.argvs:
            steps = steps | {node: exchange.sent.number}
            if len(steps) == len(expected):  # the last command may never get a reply
                yield RecordedPath(nodes, steps, mistimed)
            for child in node.recorded_children:
                reply = child.reply if isinstance(child.reply, bytes) else None
                if child.action and reply == exchange.reply:
                    # For a lost reply, the trace does not pair the timeout with the command.
                    is_timed = reply is not None and child.action.clock_read
                    differs = is_timed and child.now_ms != exchange.completed.at_ms
                    unfinished.append(RecordedPath((*nodes, child), steps, mistimed + differs))
