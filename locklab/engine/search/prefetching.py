"""Let a new process run ahead, so that a wide breadth-first search need not start it again.

Only a limited number of processes can stay suspended. If a layer needs more, each is terminated
just before its next step, which then costs a whole run. Running ahead only memoizes the steps of a
schedule within the bounds, so the search still visits the same states.
"""

from collections.abc import Iterable

from locklab.engine.model import schedule as moves
from locklab.engine.model.external import external_programs
from locklab.engine.model.schedule import Move
from locklab.engine.search.solo import until_error
from locklab.engine.search.state_space import PASS_TIME, State, StateSpace


class Prefetcher:
    """Call `after_expanding` for each state of one search."""

    def __init__(self, space: StateSpace) -> None:
        self._space = space
        self._programs = external_programs(space.reply_tree.workers.values())
        self._known_starts = self._starts()

    def after_expanding(self, edges: Iterable[tuple[Move, State]], steps_max: int) -> None:
        """If a process has been started since the last call, complete a schedule for each edge."""
        if not self._programs or self._starts() == self._known_starts:
            return
        for move, state in edges:
            with until_error():  # A shorter schedule may fail before the search gets that far.
                self._run_ahead(state, move, steps_max)
        self._known_starts = self._starts()

    def _run_ahead(self, state: State, move: Move, steps_max: int) -> None:
        """Go on without a preemption or a pause, beginning with the thread that made `move`."""
        move = Move(moves.RUN, move.worker, move.thread)
        for _ in range(steps_max):
            runnable = self._space.runnable(state)
            move = move if move in runnable else next(iter(runnable), PASS_TIME)
            if (after := self._space.after(state, move)) is None:
                return
            state = after

    def _starts(self) -> int:
        return sum(program.process_starts for program in self._programs)
