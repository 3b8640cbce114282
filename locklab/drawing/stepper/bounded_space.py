"""The state space for interactive stepping, with budgets for pauses and injected faults.

A search must stay within the budgets, but a user may exceed them. The `StateSpace` must therefore
be created without budgets, and this module tracks them alongside each state.
"""

from collections.abc import Mapping

from locklab.engine.model import schedule as moves
from locklab.engine.model.schedule import Move
from locklab.engine.program import Program
from locklab.engine.search.state_space import MONITOR_STATE, VIOLATED, State, StateSpace

#: A machine state, and the remaining budget for each kind of step.
Node = tuple[State, tuple[int, ...]]
Edges = list[tuple[Move, Node]]


class BoundedSpace:
    """A graph of (state, remaining budgets) nodes, shared by the user and the search.

    Args:
        limits: the maximum number of pauses (key "t") and of each kind of injected fault.
    """

    def __init__(self, program: Program, space: StateSpace, limits: Mapping[str, int]) -> None:
        self.program, self.space = program, space
        self._budget_index = {kind: index for index, kind in enumerate(limits)}
        self.start: Node = (space.start, tuple(limits.values()))

    def edges(self, node: Node) -> Edges:
        """Return the steps that the remaining budgets allow, each with its successor node."""
        successors = self.space.successors(node[0])
        can_run = any(move.kind == moves.RUN for move, _ in successors)
        candidates = (
            (move, after, self._spend(node[1], move, can_run)) for move, after in successors
        )
        return [
            (move, (after, remaining))
            for move, after, remaining in candidates
            if min(remaining) >= 0
        ]

    def follow(self, node: Node, move: Move) -> Node:
        """Return the node after an enabled step, even if the step exceeds its budget."""
        successors = self.space.successors(node[0])
        can_run = any(move.kind == moves.RUN for move, _ in successors)
        remaining = self._spend(node[1], move, can_run)
        return dict(successors)[move], tuple(max(0, count) for count in remaining)

    def is_violated(self, node: Node, complete: bool) -> bool:
        """Whether an invariant is violated. Final-state checks run only if `complete`."""
        if node[0][MONITOR_STATE] == VIOLATED:
            return True
        return complete and self.program.checks.final_violation(self.space, node[0]) is not None

    def _spend(self, remaining: tuple[int, ...], move: Move, can_run: bool) -> tuple[int, ...]:
        """Charge a step to its budget. Advancing time is free if no worker could run instead."""
        if move.kind in (moves.RUN, moves.LATE_START) or (move.kind == moves.TIME and not can_run):
            return remaining
        indexes = [self._budget_index[kind] for kind in move.budgets if kind in self._budget_index]
        index = next((index for index in indexes if remaining[index]), indexes[-1])
        return (*remaining[:index], remaining[index] - 1, *remaining[index + 1 :])
