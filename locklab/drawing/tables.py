"""Text output for notebooks: lists of schedules, tables and source listings."""

from __future__ import annotations

import html
import inspect
import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from locklab.drawing.svg import without_math
from locklab.engine.invariants.checks import Check
from locklab.engine.model import schedule as moves
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import table
from locklab.engine.model.schedule import Move
from locklab.engine.model.trace import Trace
from locklab.engine.program import Program, Setup
from locklab.engine.replay import replay
from locklab.engine.search.breadth_first import Layers
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.state_space import State, StateSpace

#: A sequence of steps. Each is paired with its index among the enabled steps, for sorting.
_Path = tuple[tuple[int, Move], ...]


def all_schedules(
    worker: Worker | Mapping[str, Worker],
    *,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | Iterable[Check] | None = None,
    limit: int = 100,
) -> list[Trace]:
    """The traces of all complete schedules, without pauses and faults, in alphabetical order.

    Raises:
        LabkitError: when there are more than `limit`; `explore` counts without listing.
    """
    program = Program(worker, workers, setup, check)
    with program.virtual():
        space = program.space(budget={moves.TIME: 0})
        try:
            schedules = _complete_schedules(space, limit)
        finally:
            space.close()
    return [replay(worker, s, workers=workers, setup=setup, check=check) for s in schedules]


def _complete_schedules(space: StateSpace, limit: int) -> list[tuple[Move, ...]]:
    """Enumerate schedules breadth-first. Nodes include their path, so that none are merged."""
    schedules: list[_Path] = []
    layers = Layers[tuple[State, _Path]]((space.start, ()))
    for layer in layers:
        for state, path in layer:
            enabled = space.successors(state)
            if not enabled:
                schedules.append(path)
            layers.expand(
                1,
                [
                    (move, (after, (*path, (index, move))))
                    for index, (move, after) in enumerate(enabled)
                ],
            )
        if len(schedules) + len(layers.next_layer) > limit:
            raise LabkitError(
                f"There are more than limit={limit} schedules. "
                f"explore() counts them without listing them."
            )
    return [tuple(move for _, move in path) for path in sorted(schedules)]


def show_schedules(
    traces: Sequence[Trace], column: str | Callable[[Trace], object] | None = None
) -> None:
    """Print one row per trace, with its schedule, its commands and any violation.

    Args:
        column: an extra column, either a key whose final value is shown or a function of the trace.
    """
    length = max((len(trace.steps) for trace in traces), default=0)
    has_invariant = any(trace.rule for trace in traces)
    title = column if isinstance(column, str) else getattr(column, "__name__", "")
    numbers = [f"{n}." for n in range(1, length + 1)]
    rows = [("schedule", *numbers, *[title] * bool(column), *[""] * has_invariant)]
    for trace in traces:
        commands = [step.command for step in trace.steps] + [""] * (length - len(trace.steps))
        extra_cells = [str(_column_value(trace, column))] if column else []
        verdict = ("violated" if column else trace.broken) if trace.broken else ""
        rows.append((str(trace.schedule), *commands, *extra_cells, *[verdict] * has_invariant))
    print("\n".join(table(rows)))
    if has_invariant:
        violations = sum(trace.broken is not None for trace in traces)
        print(f"{violations} of {len(traces)} schedules violate the invariant.")


def _column_value(trace: Trace, column: str | Callable[[Trace], object]) -> object:
    if callable(column):
        return column(trace)
    contents = trace.steps[-1].transition.after if trace.steps else trace.start
    return contents[column].text if column in contents else "(none)"


class Records:
    """A table that displays as HTML in a notebook, and as one block per row in plain text.

    Attributes:
        titles: the column headings.
        lines: the rows.
    """

    def __init__(self, titles: Sequence[str], lines: Iterable[Sequence[str]]) -> None:
        self.titles = tuple(titles)
        self.lines = [tuple(line) for line in lines]

    def __repr__(self) -> str:
        width = max(map(len, self.titles[1:]))
        return "\n".join(
            "\n    ".join(
                [
                    first,
                    *(
                        f"{title:{width}}  {field}"
                        for title, field in zip(self.titles[1:], rest, strict=True)
                    ),
                ]
            )
            for first, *rest in self.lines
        )

    def _repr_html_(self) -> str:
        left = 'style="text-align: left"'
        head = "".join(f'<th scope="col" {left}>{html.escape(title)}</th>' for title in self.titles)
        rows = "".join(
            "<tr>" + "".join(f"<td {left}>{html.escape(field)}</td>" for field in line) + "</tr>"
            for line in self.lines
        )
        return without_math(f"<table><thead><tr>{head}</tr></thead><tbody>{rows}</tbody></table>")


class Source:
    """Python code that displays with syntax highlighting in a notebook."""

    def __init__(self, code: str) -> None:
        self.code = code

    def __repr__(self) -> str:
        return self.code

    def _repr_markdown_(self) -> str:
        fence = "`" * 3
        while fence in self.code:
            fence += "`"
        return f"{fence}python\n{self.code}\n{fence}"


def show_source(thing: Any) -> Source:
    """Return the dedented source code of a function or class, for display."""
    try:
        code = textwrap.dedent(inspect.getsource(thing)).rstrip("\n")
        return Source(code)
    except (OSError, TypeError):
        raise LabkitError(
            f"The source code of {thing!r} is not available. Pass a function or "
            f"class defined in a file or a cell."
        ) from None
