"""Keep a serial run from moving a worker to before a deadline that it started after.

A rate limit's window ends, and then two requests both restart its count at 1:

    schedule      the window ends, A reads, B reads, A sets 1, B sets 1
    serial run    A adds 1, the window ends, B sets 1

Both end with a count of 1, but that serial run is no excuse, because A came after the window.

This applies only if no worker was running while the time passed. One that is paused acts on both
sides of the deadline, and may renew it, so the others can belong on either side. Nor may a worker
have changed anything before, because following those schedules would add states to every search.

Known gap: the race above is therefore missed if a worker was running or had written something when
the window ended. It is also missed once an earlier worker's write has taken 1 ms, after an injected
fault, after a pause across many deadlines, or with a queue worker. Initial data with a window that
has already ended reveals it.
"""

from collections.abc import Iterable
from typing import NamedTuple

from locklab.engine.invariants.serial.net_changes import changed_locations
from locklab.engine.model import schedule as moves
from locklab.engine.model import shapes
from locklab.engine.model.transitions import Transition
from locklab.engine.search.state_space import StateSpace


class LateArrivals(NamedTuple):
    """The workers that took their first step after time had passed, and the others had ended.

    Attributes:
        at_ms: the time of the earliest of these steps.
        unmoved: those that had no `LATE_START`, so that they ran up to their first command at 0.
    """

    at_ms: int = 0
    workers: frozenset[str] = frozenset()
    unmoved: frozenset[str] = frozenset()

    def after(self, step: Transition, has_changes: bool) -> LateArrivals | None:
        """Return None after a fault, or if an earlier worker has written or is still running."""
        arrivals, worker = self, step.move.worker
        if step.move.is_fault:
            return None
        if not step.at_ms:
            return None if has_changes else self
        if step.is_first and worker and worker not in self.workers:
            unmoved = self.unmoved | ({worker} if step.move.kind == moves.RUN else set())
            arrivals = LateArrivals(self.at_ms or step.at_ms, self.workers | {worker}, unmoved)
        return arrivals if all(turn.worker in arrivals.workers for turn in step.turns) else None

    def are_certain(self, space: StateSpace) -> bool:
        """Whether there are such workers, and none uses a clock reading from before the pause."""
        tree = space.reply_tree
        return bool(self.workers) and not any(
            tree.nodes[tree.start[worker]].read_clock
            and space.timing.is_delay_observable(worker, False)
            for worker in sorted(self.unmoved)
        )


def code_path(steps: Iterable[Transition]) -> list[tuple[str | None, str, int]]:
    """Return each step's worker, its command without numbers, and how much it changed."""
    return [
        (step.move.worker, shapes.arguments(step.command), len(changed_locations(step)))
        for step in steps
        if step.command
    ]
