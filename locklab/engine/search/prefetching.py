"""Let a new process run ahead, so that a wide breadth-first search need not start it again.

Only a limited number of processes can stay suspended. If a layer needs more, each is terminated
just before its next step, which then costs a whole run. Running ahead only memoizes steps, so the
search still visits the same states.
"""

from __future__ import annotations

from collections.abc import Iterable

from locklab.engine.model.external import external_programs
from locklab.engine.search.polling import Position
from locklab.engine.search.state_space import STORE_STATE, WORKERS, State, StateSpace

#: A search with no more runs than this can keep all its processes suspended.
_FEW_RUNS = 30


class Prefetcher:
    """Call `after_expanding` for each state of one search."""

    def __init__(self, space: StateSpace) -> None:
        self._space = space
        self._programs = external_programs(space.reply_tree.workers.values())
        self._threshold = self._starts() + _FEW_RUNS

    def after_expanding(self, state: State, successors: Iterable[State], steps_max: int) -> None:
        """If that has started a process, run each worker that has moved until it waits or ends."""
        if not self._programs or self._starts() <= self._threshold:
            return
        for after in successors:
            for old, new in zip(state[WORKERS:], after[WORKERS:], strict=True):
                if old != new:
                    self._run_ahead(Position(after[STORE_STATE], new), steps_max)
        self._threshold = self._starts()

    def _run_ahead(self, position: Position, steps_max: int) -> None:
        for _ in range(steps_max):
            step = self._space.ordinary_step(*position)
            if step is None:
                self._space.idle.is_idle(position)  # The search asks this of a waiting worker.
            if step is None or step.unblocked:
                return
            position = Position(step.store_state, step.local)

    def _starts(self) -> int:
        return sum(program.process_starts for program in self._programs)
