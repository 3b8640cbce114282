"""Carry a schedule over to a state space that may have more deadlines."""

from collections.abc import Iterable
from typing import NamedTuple

from locklab.engine.model import schedule as moves
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.search.state_space import PASS_TIME, STORE_STATE, State, StateSpace


class Oversleep(NamedTuple):
    """A time step that ends before the next deadline. To replay it, make `until_ms` a deadline."""

    until_ms: int


class TimedSchedule:
    """The steps of a schedule in `space`, each with the time at which it ends.

    Attributes:
        other_times_ms: the times that it reaches, although the stores have no such deadline.
    """

    def __init__(self, space: StateSpace, schedule: Iterable[Move | Oversleep]) -> None:
        self._steps: list[tuple[Move, int]] = []
        self.other_times_ms: set[int] = set()
        state = space.start
        for move in schedule:
            if isinstance(move, Oversleep):
                state = space.advance_to(state, move.until_ms)
                self._steps.append((PASS_TIME, move.until_ms))
                continue
            before, state = state, space.after(state, move) or state
            at_ms = _now_ms(space, state)
            self._steps.append((move, at_ms))
            if at_ms == _now_ms(space, before):
                continue  # looking up the deadline could cost further runs of a program
            if at_ms != space.store_states.deadlines[before[STORE_STATE]]:
                self.other_times_ms.add(at_ms)

    def follow(self, space: StateSpace) -> tuple[Schedule, State] | None:
        """Take the same steps at the same times. Return None if one of them is not enabled."""
        state, taken = space.start, []
        for move, at_ms in self._steps:
            while move != PASS_TIME or _now_ms(space, state) < at_ms:
                if after := space.after(state, move):
                    state = after
                    taken.append(move)
                elif move.kind != moves.LATE_START:  # which is disabled if it makes no difference
                    return None
                if move != PASS_TIME:
                    break
        return Schedule(taken), state


def _now_ms(space: StateSpace, state: State) -> int:
    return space.store_states.now_ms(state[STORE_STATE])
