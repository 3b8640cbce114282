"""Quote lines of an answer, and find the Python lines that raised an exception or ran a step."""

import linecache
import textwrap
import traceback
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Ended
from locklab.engine.model.formatting import shortened
from locklab.engine.model.schedule import LATE_REQUEST, Move
from locklab.engine.model.slips import first_own_place, raising_place
from locklab.engine.model.trace import Trace
from locklab.engine.program import Program
from locklab.engine.replay import Execution, executing
from locklab.engine.search.state_space import WORKERS

_MAX_LINE_LENGTH = 160


class SourceFile(NamedTuple):
    """An answer's text. A notebook cell has no `name`, because it differs in every kernel."""

    name: str
    lines: tuple[str, ...]


class Line(NamedTuple):
    """A line of an answer, numbered from 1."""

    file: SourceFile
    number: int

    @property
    def text(self) -> str:
        return self.file.lines[self.number - 1].rstrip()

    @property
    def label(self) -> str:
        return f"{self.file.name}:{self.number}" if self.file.name else f"line {self.number}"

    @property
    def previous(self) -> Line | None:
        """The nearest line above that is neither blank nor a comment."""
        above = (Line(self.file, number) for number in range(self.number - 1, 0, -1))
        return next((line for line in above if line.text.lstrip()[:1] not in "/*#"), None)


class Origins(NamedTuple):
    """The line behind each step of a trace, and the line at which each worker raised."""

    steps: Mapping[int, Line]
    exceptions: Mapping[str, Line]

    def listing(self, trace: Trace) -> str:
        """Quote each line once, with everything that happened there."""
        remarks: dict[Line, list[str]] = {}
        for step in trace.steps:
            if line := self.steps.get(step.number):
                remarks.setdefault(line, []).append(f"step {step.number} ({step.move})")
        for worker, error in raised_in(trace).items():
            if line := self.exceptions.get(worker):
                remarks.setdefault(line, []).append(f"{worker} raised {type(error).__name__}")
        return listing(remarks)


def listing(remarks: Mapping[Line, Sequence[str]]) -> str:
    """Format each line with its number, and its remarks beneath it."""
    # A line such as "->execute([$id]);" or "}" means little without the one before it.
    fragments = (line for line in remarks if line.text.lstrip().startswith(("->", *".)]}")))
    lines = sorted({*remarks, *filter(None, (line.previous for line in fragments))})
    width = max((len(line.label) for line in lines), default=0)
    code = textwrap.dedent("\n".join(line.text for line in lines)).split("\n")
    rows = []
    for line, text in zip(lines, code, strict=False):
        rows.append(f"{line.label:<{width}}  {shortened(text, _MAX_LINE_LENGTH)}")
        if remarks.get(line):
            indent = width + 2 + len(text) - len(text.lstrip())
            rows.append(f"{' ' * indent}↳ {', '.join(remarks[line])}")
    return "\n".join(rows)


def raised_in(trace: Trace) -> dict[str, BaseException]:
    """Return the exception with which each worker ended, if it did."""
    return {
        worker: outcome.error
        for worker, outcome in trace.pending.items()
        if isinstance(outcome, Ended) and outcome.error
    }


def of_exception(error: BaseException) -> str:
    """List the learner's line that raised an exception; "" if there is none."""
    line = raising_line(error)
    return listing({line: [f"raised {type(error).__name__}"]}) if line else ""


def of_trace(program: Program, trace: Trace) -> Origins:
    """Run a Python answer again to find its lines."""
    steps = {}
    faults = [move.kind for move in trace.schedule if move.is_fault]
    with executing(program, faults) as execution:
        for step in trace.steps:
            if step.transition.command and (line := _pending_line(execution, step.move)):
                steps[step.number] = line
            execution.make(step.move)
    raised = {worker: raising_line(error) for worker, error in raised_in(trace).items()}
    return Origins(steps, {worker: line for worker, line in raised.items() if line})


def _pending_line(execution: Execution, move: Move) -> Line | None:
    """The line at which the worker is suspended before it takes this step."""
    tree = execution.space.reply_tree
    if move.worker is None or move.kind == LATE_REQUEST or tree.is_external(move.worker):
        return None
    local = execution.state[WORKERS + execution.space.worker_names.index(move.worker)]
    with tree.rerun(tree.nodes[local]) as process:
        frame = process.threads[move.thread - 1].gr_frame
        return _line_at(first_own_place(traceback.walk_stack(frame))) if frame else None


def raising_line(error: BaseException) -> Line | None:
    """Return the innermost line of the reader's own code in the traceback."""
    return _line_at(raising_place(error))


def _line_at(place: tuple[str, int] | None) -> Line | None:
    return Line(SourceFile("", tuple(linecache.getlines(place[0]))), place[1]) if place else None
