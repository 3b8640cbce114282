"""The stepper's choices for the next step, with their labels and keyboard shortcuts."""

import string
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from locklab.drawing.labels import shorten_tokens
from locklab.engine.model import schedule as moves
from locklab.engine.model.formatting import duration
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.replay import why_not_enabled
from locklab.engine.search.state_space import State, StateSpace

#: The keyboard shortcut reserved for hints.
HINT = "h"
_PROCESS_WIDE_KINDS = moves.CRASH, moves.LATE_START
#: Button labels. The tooltip has the full description from `schedule.MEANING`.
_LABELS = {
    moves.LATE_START: "start late",
    moves.LOST_REPLY: "lose reply",
    moves.LOST_REQUEST: "lose request",
    moves.LATE_REQUEST: "deliver delayed request",
    moves.LATE_REPLY: "delay reply",
    moves.CRASH: "crash",
    moves.FAILOVER: "fail over",
    moves.EVICTION: "evict keys",
    moves.DOWN: "stop Redis",
    moves.UP: "restart Redis",
}


@dataclass(frozen=True, slots=True)
class Option:
    """A candidate step. `text` describes its effect or, if it is disabled, the reason."""

    move: Move
    text: str
    enabled: bool

    @property
    def lane(self) -> str:
        """The name of the step's worker, or "" for a step of the clock or the server."""
        return self.move.worker or ""

    def __str__(self) -> str:
        return f"{self.move}: {self.text}"


def options(space: StateSpace, state: State) -> list[Option]:
    """List the candidate steps of each worker, then those of the clock and the server.

    If several steps of a thread are disabled for the same reason, only the first is listed.
    """
    enabled = dict(space.successors(state))
    choices: list[Option] = []
    reasons: set[tuple[str | None, int, str]] = set()
    for move in _candidate_moves(space, state):
        possible = move in enabled
        if move.kind == moves.LATE_START and not possible:
            continue  # rarely applicable, so a disabled button would only distract
        text = _label(space, state, move) if possible else why_not_enabled(space, state, move)
        reason = (move.worker, move.thread, text)
        if possible or reason not in reasons:
            choices.append(Option(move, text, possible))
        if not possible:
            reasons.add(reason)
    return choices


def visible_options(choices: Iterable[Option], hidden: frozenset[str]) -> list[Option]:
    """Return options whose presence, label and state reveal nothing about the hidden lanes.

    Failures are left out, because those that remain possible show which ones have happened.
    """
    if not hidden:
        return list(choices)
    visible = []
    for option in choices:
        if option.move.kind == moves.TIME:
            visible.append(Option(option.move, "time passes", True))
        elif option.move.kind == moves.RUN:
            masked = Option(option.move, "(hidden)", True)
            visible.append(masked if option.lane in hidden else option)
    return visible


def _candidate_moves(space: StateSpace, state: State) -> Iterator[Move]:
    """Yield every step that the machine's fault settings allow, whether enabled or not.

    Kinds that are letters ("t", "f") belong to the clock or the server. The others are suffixes to
    a worker's name ("A?", "A!").
    """
    for thread in space.pending(state):
        (move,) = Schedule.parse(thread)  # "A", or "A2" for a thread
        for kind in (moves.RUN, moves.LATE_START, *space.faults):
            if not kind.isalpha() and (kind not in _PROCESS_WIDE_KINDS or move.thread == 1):
                yield Move(kind, move.worker, move.thread)
    for kind in (moves.TIME, *space.faults):
        if kind.isalpha():
            yield Move(kind)


def _label(space: StateSpace, state: State, move: Move) -> str:
    if move.kind == moves.RUN:
        return shorten_tokens(str(space.pending(state)[str(move)]))
    if move.kind == moves.TIME:
        return f"time passes to {duration(space.deadline(state) or 0)}"
    return _LABELS[move.kind]


class Keys:
    """Stable keyboard shortcuts. A step gets its own letter if that is still available."""

    def __init__(self) -> None:
        self._moves: dict[str, Move] = {}

    def assign(self, candidates: Iterable[Move]) -> None:
        """Assign shortcuts to the steps that have none, until the keys run out."""
        for move in sorted(candidates, key=lambda move: len(str(move))):
            if not self.of(move):
                preferred = str(move).lower()
                for key in (preferred, *string.digits[1:], *string.ascii_lowercase):
                    if len(key) == 1 and key != HINT and key not in self._moves:
                        self._moves[key] = move
                        break

    def of(self, move: Move) -> str:
        """Return a step's shortcut, or "" if it has none."""
        return next((key for key, known in self._moves.items() if known == move), "")

    def move(self, key: str) -> Move | None:
        return self._moves.get(key.lower())

    def __str__(self) -> str:
        return ", ".join(f"{key} = {move}" for key, move in self._moves.items())
