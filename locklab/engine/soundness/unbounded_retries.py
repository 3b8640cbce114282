"""Detect unbounded retry loops, the most common reason why a search cannot finish.

This heuristic only explains a search that has already stopped. It never changes a verdict.
"""

import re
from collections.abc import Iterable
from itertools import islice

from locklab.engine.model.commands import Command, Waiting
from locklab.engine.model.value_guesses import IN_RETRY
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.reply_tree import Node
from locklab.engine.search.state_space import WORKERS, State, StateSpace

#: A worker is looping if its last _WINDOW commands include at most _MAX_DISTINCT different ones.
_WINDOW, _MAX_DISTINCT = 12, 3
_MAX_STATES = 200
_NUMBER = re.compile(r"\b[0-9]+")  # not the end of a name, such as the table part2
_QUEUE_HINT = (
    "A queue worker counts as finished only if it takes a job and then finds its queue empty, so "
    "make the setup or another worker dispatch a job."
)


def find_retry_loop(space: StateSpace, states: Iterable[State]) -> Doubt | None:
    """Look for a looping worker in the states at which the search stopped."""
    for state in islice(states, _MAX_STATES):
        for node_id in state[WORKERS:]:
            node = space.reply_tree.nodes[node_id]
            commands = _last_commands(node)
            if commands and _only_sleeps(node):
                return Doubt(Reason.ENDLESS_SLEEP, {"worker": node.worker, "command": commands[0]})
            without_tokens = {IN_RETRY.sub("0", command) for command in commands}
            distinct = {_NUMBER.sub("0", command) for command in without_tokens}
            repeats = len(without_tokens) < _WINDOW
            if len(commands) == _WINDOW and len(distinct) <= _MAX_DISTINCT and repeats:
                details = {"worker": node.worker, "command": commands[0]}
                hint = _QUEUE_HINT if space.reply_tree.is_external(node.worker) else None
                return Doubt(Reason.UNBOUNDED_RETRY, details, hint=hint)
    return None


def _only_sleeps(node: Node | None) -> bool:
    for _ in range(_WINDOW):
        if node is None or not isinstance(node.pending, Waiting) or node.pending.command:
            return False
        node = node.loop_end or node.parent
    return True


def _last_commands(node: Node | None) -> list[str]:
    """Return the latest commands of the worker's main thread, newest first."""
    commands: list[str] = []
    while node is not None and len(commands) < _WINDOW:
        if isinstance(node.pending, Command):
            commands.append(str(node.pending))
        node = node.loop_end or node.parent
    return commands
