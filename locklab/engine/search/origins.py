"""Remember where a doubt arose, so that its report can show that schedule.

Most doubts are never reported, because a later schedule fails. An `Origin` therefore only says how
to find the schedule, and `doubt_traces` asks for it once the search has ended.
"""

from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import NamedTuple

from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.search.state_space import (
    BUDGET,
    MONITOR_STATE,
    STORE_STATE,
    State,
    StateSpace,
)
from locklab.engine.search.timed_schedule import Oversleep

Successors = Callable[[State], Iterable[tuple[Move, State]]]


class Origin(NamedTuple):
    """A schedule of `space`. It has its own `start`, because each stage changes the budget.

    Attributes:
        find_schedule: returns None if no schedule can be replayed to that place.
    """

    space: StateSpace
    start: State
    find_schedule: Callable[[], Schedule | None]

    @classmethod
    def after(cls, space: StateSpace, path: Iterable[Move | Oversleep], end: State) -> Origin:
        """The state `end`, for a search that knows its path."""
        budget = space.budgets.with_any_pauses(space.start[BUDGET])
        start = (space.start[STORE_STATE], budget, *space.start[MONITOR_STATE:])
        return cls(space, start, partial(_retrace, space, start, path, end))

    @classmethod
    def at(cls, space: StateSpace, successors: Successors, end: State) -> Origin:
        """The state `end`, for a search that keeps no paths."""
        is_end = partial(_is_same_place, end)
        return cls(space, space.start, partial(shortest_path, space.start, successors, is_end))


def _is_same_place(first: State, second: State) -> bool:
    """Whether two states differ in nothing but their budgets."""
    return (
        first[STORE_STATE] == second[STORE_STATE]
        and first[MONITOR_STATE:] == second[MONITOR_STATE:]
    )


def _retrace(
    space: StateSpace, state: State, path: Iterable[Move | Oversleep], end: State
) -> Schedule | None:
    """Check the path, because a deadline that was added since then changes its time steps."""
    taken = []
    for step in path:
        if isinstance(step, Oversleep) or (after := space.after(state, step)) is None:
            return None
        state = after
        taken.append(step)
    return Schedule(taken) if _is_same_place(state, end) else None


def shortest_path(
    start: State, successors: Successors, is_end: Callable[[State], bool]
) -> Schedule | None:
    """Return a shortest schedule to a state with `is_end`, or None if there is no such state."""
    arrivals: dict[State, tuple[State, Move] | None] = {start: None}
    queue = deque([start])
    while queue and not is_end(queue[0]):
        state = queue.popleft()
        for move, after in successors(state):
            if after not in arrivals:
                arrivals[after] = state, move
                queue.append(after)
    if not queue:
        return None
    state, backwards = queue[0], []
    while arrival := arrivals[state]:
        state, move = arrival
        backwards.append(move)
    return Schedule(reversed(backwards))
