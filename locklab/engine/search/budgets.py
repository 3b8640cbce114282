"""Tracks how many pauses and injected faults a schedule may still use.

The remaining budget is part of every state, so it is stored as a small integer ID. Ordinary steps
and late starts cost nothing.
"""

from collections.abc import Mapping

from locklab.engine.model import schedule as moves
from locklab.engine.model.lazy import InternTable, MemoTable
from locklab.engine.model.schedule import Move

UNLIMITED = -1


class Budgets:
    """Assigns an integer ID to each combination of remaining pauses and injected faults.

    Args:
        limits: the initial count for each kind of step. A missing kind is unlimited.
        kinds: the kinds to track. A prefix restricts one to a worker, as in "A!".

    Attributes:
        long_pauses: whether consecutive time steps count as a single pause.
    """

    def __init__(self, limits: Mapping[str, int], kinds: tuple[str, ...]) -> None:
        self.long_pauses = False
        self._kinds = kinds
        # The remaining count of each kind, followed by whether a long pause is in progress.
        self._ids = InternTable[tuple[int, ...]]()
        #: (budget, step) -> the budget after that step, or None if it is exhausted.
        self.spend = MemoTable[tuple[int, Move], "int | None"](self._spend)
        #: Budget -> the budget after a step that costs nothing, which ends a long pause.
        self.after_free_step = MemoTable[int, int](
            lambda budget: self._ids[(*self._ids.value_of[budget][:-1], False)]
        )
        self.start = self._ids[(*(limits.get(kind, UNLIMITED) for kind in kinds), False)]

    def allow_pauses(self, count: int, long: bool) -> None:
        """Change the initial number of pauses, and whether they are long."""
        limits = list(self._ids.value_of[self.start])
        limits[self._kinds.index(moves.TIME)] = count
        self.start, self.long_pauses = self._ids[tuple(limits)], long
        self.spend.clear()

    def with_any_pauses(self, budget: int) -> int:
        """Return the same budget, but without a limit on pauses."""
        limits = list(self._ids.value_of[budget])
        limits[self._kinds.index(moves.TIME)] = UNLIMITED
        return self._ids[tuple(limits)]

    def allows_fault(self, budget: int) -> bool:
        """Whether any fault can still be injected."""
        remaining = zip(self._kinds, self._ids.value_of[budget], strict=False)
        return any(count for kind, count in remaining if kind != moves.TIME)

    def has_paused(self, budget: int) -> bool:
        """Whether a limited number of pauses has decreased since the start."""
        now, start = (self._ids.value_of[each] for each in (budget, self.start))
        index = self._kinds.index(moves.TIME)
        return now[index] != start[index]

    def has_faulted(self, budget: int) -> bool:
        """Whether a limited number of faults has decreased since the start."""
        now, start = (self._ids.value_of[each] for each in (budget, self.start))
        counts = zip(self._kinds, now, start, strict=False)
        return any(left != initial for kind, left, initial in counts if kind != moves.TIME)

    def _spend(self, key: tuple[int, Move]) -> int | None:
        budget, move = key
        if move.kind == moves.LATE_START:
            return self.after_free_step[budget]
        *remaining, in_pause = self._ids.value_of[budget]
        if in_pause and move.kind == moves.TIME:
            return budget
        in_pause = self.long_pauses and move.kind == moves.TIME
        for index in (self._kinds.index(kind) for kind in move.budgets if kind in self._kinds):
            if remaining[index] != 0:
                remaining[index] -= remaining[index] != UNLIMITED
                return self._ids[(*remaining, in_pause)]
        return None
