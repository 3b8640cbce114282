"""Recognize a violation that a library's middleware causes on its own, as a rate limiter can.

The middleware must write the damaged data before it passes the request on. A write that comes
later may save what the application did, as a session's does, so ignoring it would hide the bug.
"""

import glob
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from locklab.command.report.advice import Advice
from locklab.command.report.case import Diagnosis, is_damaged
from locklab.command.report.races import Operation, operations
from locklab.command.report.sources import innermost_middleware
from locklab.engine.model import schedule as moves
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.option_names import option
from locklab.engine.model.store import without_database
from locklab.engine.model.trace import Trace
from locklab.programs.call_stacks import Stack


@dataclass(frozen=True)
class Middleware:
    """The patterns for all that it writes, and its frame in each step on the damaged data."""

    name: str
    patterns: tuple[str, ...]
    stacks: Mapping[int, Stack]

    @classmethod
    def at_fault(cls, trace: Trace, stacks: Mapping[int, Stack]) -> Middleware | None:
        """Return the only writer of the damaged data, if it is one that can be ignored."""
        frames = {n: frame for n, stack in stacks.items() if (frame := innermost_middleware(stack))}
        accesses = operations(trace)
        writes = [each for each in accesses if each.is_write]
        damaged = {each.target for each in writes if is_damaged(each, trace)}
        first = next((frames.get(each.step) for each in writes if each.target in damaged), None)
        if first is None or not trace.serial_runs:  # only that comparison can ignore data
            return None
        sent = {number for number, frame in frames.items() if frame.file == first.file}
        passed_on = [
            step
            for step in trace.steps
            if step.number not in sent
            if any(frame.file == first.file for frame in stacks.get(step.number, ()))
        ]

        def is_early(write: Operation) -> bool:
            return write.step in sent and not any(
                frames[write.step] in stacks[step.number]  # the line that passes the request on
                or (step.move.worker == write.worker and step.number < write.step)
                for step in passed_on
            )

        own = {each.target for each in writes}
        own -= {each.target for each in writes if not is_early(each)}
        if not (passed_on and damaged <= own):
            return None
        # A wildcard for the hash in a key would cover the application's cache too.
        names = {without_database(apply_display_names(key)) for key in own}
        shown = sent.intersection(each.step for each in accesses if each.target in damaged)
        return cls(
            Path(first.file).stem,
            tuple(sorted(map(glob.escape, names))),
            {number: (frames[number],) for number in shown},
        )

    def explain(self, trace: Trace, diagnosis: Diagnosis) -> Diagnosis:
        """Replace the explanation that the trace alone has given."""
        others = {step.number for step in trace.steps if step.move.kind != moves.RUN}
        return replace(
            diagnosis,
            steps=others.union(self.stacks),
            advice=Advice.MIDDLEWARE,
            anomaly="race in middleware",
            explanation=f"Only {self.name} writes this data, before it calls your code.",
        )

    def __str__(self) -> str:
        return f"Middleware: To skip the data of {self.name}, add {option('ignore', self.patterns)}"
