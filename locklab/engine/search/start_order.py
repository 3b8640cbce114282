"""Keep a worker from starting until its cause has happened; see `model.causes`.

Such a worker begins in a local state that has no steps and counts as ended, so a schedule without
the cause is complete without it. The step that contains the cause replaces that local state by the
worker's real first one. The restriction is thus part of the state, and every search obeys it.
"""

from collections.abc import Sequence

from locklab.engine.model.causes import Cause
from locklab.engine.model.commands import NOT_STARTED, Ended
from locklab.engine.model.external import external_programs
from locklab.engine.model.transitions import Turn
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.reply_tree import ReplyTree


class StartOrder:
    """The causes that the external programs of one state space declare.

    Attributes:
        causes: the cause of each worker that has one.
        is_unknown: whether a request to a stub could start a worker, and the user has not said.
        held: the local state of each of those workers before it starts.
    """

    def __init__(self, tree: ReplyTree) -> None:
        programs = external_programs(tree.workers.values())
        is_declared = any(program.causes is not None for program in programs)
        self.is_unknown = not is_declared and any(program.has_stubs for program in programs)
        self.causes: dict[str, Cause] = {
            worker: cause
            for program in programs
            for worker, cause in (program.causes or {}).items()
            if worker in tree.workers and cause.worker in tree.workers
        }
        self.held = {worker: tree.ended_state(worker, Ended(NOT_STARTED)) for worker in self.causes}
        self._started: set[str] = set()

    def started_by(self, turns: Sequence[Turn], local_states: Sequence[int]) -> list[str]:
        """Return the workers that are still held, and whose cause is in these turns."""
        workers = [
            worker
            for worker, cause in self.causes.items()
            if self.held[worker] in local_states
            and any(turn.worker == cause.worker and cause.is_among(turn.events) for turn in turns)
        ]
        self._started.update(workers)
        return workers

    def allows(self, order: Sequence[str]) -> bool:
        """Whether no worker of a serial order precedes the worker that causes its start."""
        return not any(
            worker in self.causes and self.causes[worker].worker in order[position:]
            for position, worker in enumerate(order)
        )

    def doubt(self) -> Doubt | None:
        """Report a worker that has not started in any schedule so far."""
        for worker in sorted(self.causes.keys() - self._started):
            details = {"worker": worker, "cause": str(self.causes[worker])}
            return Doubt(Reason.CAUSE_MISSING, details)
        return None
