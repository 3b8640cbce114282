"""Record every schedule that is replayed while some code runs, such as a notebook's cells."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from unittest import mock

from locklab.engine.model.trace import Trace
from locklab.engine.program import Program
from locklab.engine.replay import Execution


@dataclass(frozen=True)
class Recorded:
    """A program, one of its schedules, and what came of it in the simulation."""

    program: Program
    trace: Trace


@contextlib.contextmanager
def recorded() -> Iterator[list[Recorded]]:
    """All replays of the block, the counterexamples of explorations included.

    Every one ends with `Execution.trace`, however the notebook has imported `replay`. An execution
    in which time passed to an instant between two deadlines has no schedule and is left out.
    """
    found: dict[tuple, Recorded] = {}
    trace, advance_to = Execution.trace, Execution.advance_to

    def recording(self: Execution, *, partial: bool = False) -> Trace:
        made = trace(self, partial=partial)
        finished = partial or made.complete or made.broken is not None
        if finished and not getattr(self, "between_deadlines", False):
            key = (made.call, *map(id, self.program.workers.values()), id(self.program.check))
            found[key] = Recorded(self.program, made)
        return made

    def passing(self: Execution, now_ms: int):
        self.between_deadlines = True
        return advance_to(self, now_ms)

    result: list[Recorded] = []
    with mock.patch.multiple(Execution, trace=recording, advance_to=passing):
        yield result
    result += found.values()
