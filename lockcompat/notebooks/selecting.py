"""A widget from earlier editions: choose a worker from a list and check all its schedules."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import ipywidgets as widgets

from labkit.fold import fold, pre
from labkit.stored_widget import StoredWidget
from locklab.drawing.svg import escape
from locklab.drawing.tables import show_source
from locklab.drawing.timeline import timeline
from locklab.engine.explore import explore
from locklab.engine.model.errors import LabkitError
from locklab.engine.report import Exploration
from locklab.engine.search.reply_tree import Worker

Choice = Callable[..., Any]


class Selection:
    """Labelled alternatives, each explored on demand and then cached.

    Args:
        make: builds a worker from a choice, if the choices are only fragments of a worker.
        bounds: check, setup, workers, pauses and faults, as for `labkit.explore`.
    """

    def __init__(
        self, choices: Mapping[str, Choice], *, make: Callable[[Choice], Worker], **bounds: Any
    ) -> None:
        if not choices:
            raise LabkitError("select: there is nothing to choose from. Give label: worker.")
        self.choices = dict(choices)
        self._make = make
        self._bounds = bounds
        self._results: dict[str, Exploration] = {}

    def explore(self, label: str) -> Exploration:
        """Return the search result for the choice with this label."""
        if label not in self._results:
            self._results[label] = explore(self._make(self.choices[label]), **self._bounds)
        return self._results[label]


def select(
    question: str,
    choices: Mapping[str, Choice],
    *,
    make: Callable[[Choice], Worker] = lambda worker: worker,
    **bounds: Any,
) -> StoredWidget:
    """Show a question, a dropdown of implementations and a button that checks the chosen one.

    Args:
        choices: the function for each label. Its source code is displayed.
        make: builds a worker from that function. By default, the function is the worker.
        bounds: check, setup, workers, pauses and faults, as for `labkit.explore`.
    """
    selection = Selection(choices, make=make, **bounds)
    dropdown = widgets.Dropdown(options=list(selection.choices), description="Choose")
    button = widgets.Button(description="Try every schedule", layout={"width": "auto"})
    output = widgets.HTML(_source(selection, dropdown.value))

    def choose(_: Any) -> None:
        output.value = _source(selection, dropdown.value)

    def run(_: Any) -> None:
        output.value = _source(selection, dropdown.value) + _result(selection, dropdown.value)

    dropdown.observe(choose, "value")
    button.on_click(run)
    listed = "".join(
        f"<li>{fold(label, pre(show_source(part).code))}</li>" for label, part in choices.items()
    )
    return StoredWidget(
        [widgets.HTML(f"<b>{escape(question)}</b>"), widgets.HBox([dropdown, button]), output],
        plain=f"select: {question} ({' | '.join(selection.choices)})",
        static=f"<p><b>{escape(question)}</b></p><ul>{listed}</ul>"
        "<p>Run this cell to choose one and to try every schedule of it.</p>",
    )


def _source(selection: Selection, label: str) -> str:
    return pre(show_source(selection.choices[label]).code)


def _result(selection: Selection, label: str) -> str:
    try:
        result = selection.explore(label)
    except LabkitError as error:
        return f"<p><b>Error.</b> {escape(error)}</p>"
    if result.counterexample is None:
        return pre(result)
    return timeline(result.counterexample.trace, theme="live").svg + pre(result)
