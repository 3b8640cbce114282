"""A widget with a static fallback for saved notebooks and viewers that have no kernel."""

from collections.abc import Callable, Sequence
from typing import Any

import ipywidgets as widgets


class StoredWidget(widgets.VBox):
    """A vertical box of controls that also emits plain text and HTML.

    Both fallbacks are part of the cell's output, so the notebook tests (nbval) compare them.

    Args:
        plain: a deterministic one-line description.
        static: the fallback HTML, or a function that produces it when the widget is displayed.
    """

    def __init__(
        self, controls: Sequence[Any], *, plain: str, static: str | Callable[[], str]
    ) -> None:
        super().__init__(list(controls))
        self.add_class("ll-widget")  # workbook.js keeps its keys from editing the notebook
        self._plain = plain if len(plain) <= 110 else plain[:109] + "…"
        self._static = static

    def __repr__(self) -> str:
        return self._plain

    def _repr_mimebundle_(self, **kwargs: Any) -> dict[str, Any]:
        inherited = super()._repr_mimebundle_(**kwargs)
        bundle = dict(inherited[0] if isinstance(inherited, tuple) else inherited)
        static = self._static() if callable(self._static) else self._static
        return {**bundle, "text/plain": self._plain, "text/html": static}
