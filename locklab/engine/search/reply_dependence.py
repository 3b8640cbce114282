"""Tests whether a worker uses a counter's value, by rerunning it with a different reply.

A worker that increments a counter to 1 and then writes "seat:1" may have taken the number from the
counter, or it may be a coincidence. The serializability check needs to know, because it treats
generated IDs as interchangeable. Only integer replies from Redis to Python workers are tested.
"""

import re

from locklab.engine.model.commands import Command
from locklab.engine.model.schedule import Move
from locklab.engine.search.state_space import STORE_STATE, WORKERS, State, StateSpace

_INTEGER_REPLY = re.compile(rb":([0-9]+)\r\n")
_STEPS_MAX = 1_000


def ignores_reply(space: StateSpace, state: State, move: Move) -> bool:
    """Return whether the worker sends the same commands if this step's reply is one higher.

    All other workers must have ended in `state`. Returns False if the reply cannot be tested.
    """
    transition, actual = space.transition(state, move), space.after(state, move)
    integer = _INTEGER_REPLY.fullmatch(transition.reply or b"")
    if not (integer and transition.command and transition.command.store == "redis"):
        return False
    if actual is None or move.worker is None or space.reply_tree.is_external(move.worker):
        return False
    index = WORKERS + space.worker_names.index(move.worker)
    reply, now_ms = (
        b":%d\r\n" % (int(integer[1]) + 1),
        space.store_states.now_ms(state[STORE_STATE]),
    )
    local = space.reply_tree.after(state[index], move.thread, reply, now_ms)
    return _send_same_commands(space, actual, (*actual[:index], local, *actual[index + 1 :]))


def _send_same_commands(space: StateSpace, first: State, second: State) -> bool:
    """Advance two states in lockstep until their next commands differ or a run ends."""
    for _ in range(_STEPS_MAX):
        if _next_commands(space, first) != _next_commands(space, second):
            return False
        first_edges, second_edges = space.successors(first), space.successors(second)
        if not first_edges or not second_edges:
            return not first_edges and not second_edges
        (_, first), (_, second) = first_edges[0], second_edges[0]
    return False


def _next_commands(space: StateSpace, state: State) -> list[Command]:
    return [action for action in space.pending(state).values() if isinstance(action, Command)]
