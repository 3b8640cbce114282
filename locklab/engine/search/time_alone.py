"""Tell a race from a failure that needs only the passing of time.

Suppose that a job must send exactly one reminder, and skips orders that are over two days old. Its
shortest failing schedule may be `t A B`: two days pass, and then nobody sends it. That hides the
race in which both workers send it, and it still fails after that race has been fixed.

So the workers are also run one at a time, with pauses anywhere. A failure *needs only time* if it
has a pause, and if those runs lead as early to the same message and the same data, and let as many
workers end in the same way. Any other failure is shown first. This only chooses among the failing
schedules, and never changes a verdict.
"""

import math
from collections import Counter
from collections.abc import Callable, Hashable
from typing import NamedTuple

from locklab.engine.model import shapes
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import overlay
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.search.breadth_first import best_schedule
from locklab.engine.search.origins import Successors, shortest_path
from locklab.engine.search.state_space import (
    BUDGET,
    MONITOR_STATE,
    PASS_TIME,
    STORE_STATE,
    VIOLATED,
    WORKERS,
    State,
    StateSpace,
)


class Failure(NamedTuple):
    schedule: Schedule
    needs_only_time: bool = False


class TimeAlone:
    """Revisits the states of a complete search, whose transitions are all memoized.

    Args:
        final_violation: runs the final-state checks.
    """

    def __init__(self, space: StateSpace, final_violation: Callable[[State], str | None]) -> None:
        self._space, self._final_violation = space, final_violation
        self._serial_failures: dict[str, int] = {}  # the earliest time for each message, in ms
        self._serial_data: set[Hashable] = set()
        self._serial_endings: Counter[str] = Counter()  # the most workers that had each

    def failure_to_show(self, shortest: Schedule) -> Failure:
        """Return the shortest race if there is one, and otherwise the earliest serial failure."""
        space, state, has_stall = self._space, self._space.start, False
        for move in shortest:
            # A time step in which a worker wakes up is only that worker's own sleep.
            has_stall |= move == PASS_TIME and not space.transition(state, move).turns
            state = dict(space.successors(state))[move]
        if not has_stall:
            return Failure(shortest)
        self._run_serially()
        if self._is_race(state):
            return Failure(shortest)
        if race := self._simplest(space.successors, self._is_race):
            return Failure(race)
        first_ms = min(self._serial_failures.values())
        serial = self._simplest(
            self._one_at_a_time,
            lambda end: self._now_ms(end) == first_ms and self._message(end) is not None,
        )
        return Failure(serial or shortest, needs_only_time=True)

    def _run_serially(self) -> None:
        """Also record the data between two workers, because a lock may turn the second away."""
        seen, pending = {self._space.start}, [self._space.start]
        while pending:
            state = pending.pop()
            if not self._running(state):
                self._serial_data.add(self._data(state))
                self._serial_endings |= self._endings(state)
            if (message := self._message(state)) is not None:
                known_ms = self._serial_failures.get(message, self._now_ms(state))
                self._serial_failures[message] = min(known_ms, self._now_ms(state))
            new = {after for _, after in self._one_at_a_time(state)} - seen
            seen |= new
            pending += new

    def _is_race(self, state: State) -> bool:
        if state[MONITOR_STATE] == VIOLATED:
            return True
        message = self._message(state)
        if message is None:
            return False
        # An ending that no serial run has, such as "busy", is no sign of a second winner.
        surplus = (self._endings(state) - self._serial_endings).keys() & self._serial_endings.keys()
        return bool(surplus) or not (
            self._space.budgets.has_paused(state[BUDGET])
            and self._now_ms(state) >= self._serial_failures.get(message, math.inf)
            and self._data(state) in self._serial_data
        )

    def _one_at_a_time(self, state: State) -> list[tuple[Move, State]]:
        allowed = self._running(state) or self._space.worker_names
        return [
            (move, after)
            for move, after in self._space.successors(state)
            if move == PASS_TIME or (move.worker in allowed and not move.is_fault)
        ]

    def _running(self, state: State) -> list[str]:
        """Return the workers that have sent a command, and have not ended."""
        nodes = (self._space.reply_tree.nodes[local] for local in state[WORKERS:])
        return [
            node.worker
            for node in nodes
            if not node.ended
            and any(isinstance(each.pending, Command) for each in node.path()[:-1])
        ]

    def _now_ms(self, state: State) -> int:
        return self._space.store_states.now_ms(state[STORE_STATE])

    def _endings(self, state: State) -> Counter[str]:
        nodes = (self._space.reply_tree.nodes[local] for local in state[WORKERS:])
        return Counter(str(node.ended) for node in nodes if node.ended)

    def _message(self, state: State) -> str | None:
        """Return the violation of a final-state check, if the schedule ends here with one."""
        if state[MONITOR_STATE] == VIOLATED or self._space.successors(state):
            return None
        return self._final_violation(state)

    def _data(self, state: State) -> Hashable:
        """Return the data without its times, which a pause changes anyway."""
        return shapes.timeless_data(overlay(self._space.store_states.contents(state[STORE_STATE])))

    def _simplest(self, successors: Successors, is_end: Callable[[State], bool]) -> Schedule | None:
        path = shortest_path(self._space.start, successors, is_end)
        return path and best_schedule(self._space.start, len(path), successors, is_end)
