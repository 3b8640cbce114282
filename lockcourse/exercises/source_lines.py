"""Find the lines of a learner's Python code that raised an exception or ran the steps of a trace.

A listing has no file names, because a notebook cell has a different one in every kernel.
"""

from __future__ import annotations

import linecache
import os
import sysconfig
import textwrap
import traceback
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import FrameType
from typing import NamedTuple

from locklab.engine.model.commands import Ended
from locklab.engine.model.schedule import LATE_REQUEST, Move
from locklab.engine.model.trace import Trace
from locklab.engine.program import Program
from locklab.engine.replay import Execution, executing
from locklab.engine.search.state_space import WORKERS

_PROJECT = Path(__file__).parents[2]
#: Code in these folders, such as a grader's wrapper or redis-py, is not part of an answer.
_LIBRARIES = tuple(
    os.path.join(folder, "")
    for folder in (
        *(str(_PROJECT / name) for name in ("labkit", "lockcompat", "lockcourse", "locklab")),
        *(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")),
    )
)


class _Line(NamedTuple):
    file: str
    number: int

    @property
    def text(self) -> str:
        return linecache.getline(self.file, self.number).rstrip()


def of_exception(error: BaseException) -> str:
    """List the learner's line that raised an exception; "" if there is none."""
    line = _raising_line(error)
    return _listing({line: [f"raised {type(error).__name__}"]}) if line else ""


def of_trace(program: Program, trace: Trace) -> str:
    """List the learner's lines that sent the commands of a trace, or raised an exception in it."""
    remarks: dict[_Line, list[str]] = {}
    faults = [move.kind for move in trace.schedule if move.is_fault]
    with executing(program, faults) as execution:
        for step in trace.steps:
            if step.transition.command and (line := _pending_line(execution, step.move)):
                remarks.setdefault(line, []).append(f"step {step.number} ({step.move})")
            execution.make(step.move)
    for worker, outcome in trace.pending.items():
        error = outcome.error if isinstance(outcome, Ended) else None
        if error and (line := _raising_line(error)):
            remarks.setdefault(line, []).append(f"{worker} raised {type(error).__name__}")
    return _listing(remarks)


def _pending_line(execution: Execution, move: Move) -> _Line | None:
    """The line at which the worker is suspended before it takes this step."""
    tree = execution.space.reply_tree
    if move.worker is None or move.kind == LATE_REQUEST or tree.is_external(move.worker):
        return None
    local = execution.state[WORKERS + execution.space.worker_names.index(move.worker)]
    with tree.rerun(tree.nodes[local]) as process:
        frame = process.threads[move.thread - 1].gr_frame
        return _first_in_answer(traceback.walk_stack(frame)) if frame else None


def _raising_line(error: BaseException) -> _Line | None:
    return _first_in_answer(reversed(list(traceback.walk_tb(error.__traceback__))))


def _first_in_answer(frames: Iterable[tuple[FrameType, int]]) -> _Line | None:
    lines = (_Line(frame.f_code.co_filename, number) for frame, number in frames)
    return next(
        (line for line in lines if not line.file.startswith(_LIBRARIES) and line.text), None
    )


def _listing(remarks: Mapping[_Line, list[str]]) -> str:
    """Format each line with its number, and its remarks beneath it."""
    lines = sorted(remarks)
    width = max((len(str(line.number)) for line in lines), default=0)
    code = textwrap.dedent("\n".join(line.text for line in lines)).splitlines()
    return "\n".join(
        f"line {line.number:>{width}}  {text}\n"
        f"{' ' * (width + 7 + len(text) - len(text.lstrip()))}↳ {', '.join(remarks[line])}"
        for line, text in zip(lines, code, strict=True)
    )
