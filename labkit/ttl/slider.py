"""A slider along the time axis of the durations' histogram, which shows what each TTL costs."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Callable

import ipywidgets as widgets

from labkit.ttl.histogram import LEFT, RIGHT, WIDTH, Histogram, format_time, recommendation
from lockcourse.ttl.calculation import Row, TtlChoice, ttl
from locklab.drawing.svg import escape
from locklab.locks import SHORTEST_TTL_MS

_HANDLE = 8  #: half the width of the slider's handle, in pixels


class TtlSlider(widgets.VBox):
    """The picture, the slider and the costs. They are hidden until `show` is called.

    Args:
        estimate: returns the costs of a TTL in ms.
    """

    def __init__(self, estimate: Callable[[int], Row]) -> None:
        self._estimate = estimate
        self._choice: TtlChoice | None = None
        self.picture = widgets.HTML(layout={"margin": "0"})
        self.costs = widgets.HTML()
        self.slider = widgets.SelectionSlider(
            options=[0],
            description="TTL",
            readout=False,
            style={"description_width": f"{LEFT - 2 * _HANDLE}px"},
            layout={"width": f"{(RIGHT + _HANDLE) / WIDTH:.1%}", "margin": "0"},
        )
        self.slider.observe(self._draw, "value")
        super().__init__([self.picture, self.slider, self.costs])
        self.layout.max_width = f"{WIDTH}px"
        self.layout.display = "none"

    def show(self, choice: TtlChoice) -> None:
        """Show a recommendation. The slider starts at the p99, a tempting but poor TTL."""
        if choice is self._choice:
            return
        self._choice, self._histogram = choice, Histogram(choice)
        self._shortest_ms = max(SHORTEST_TTL_MS, ttl({**choice.numbers, "work_bound_ms": 1}))
        stops = list(self._histogram.edges)
        for exact in (int(choice.numbers["recover_ms"]), choice.ttl_ms):
            stops[stops.index(_nearest(stops, exact))] = exact
        self.slider.options = stops
        self.slider.value = _nearest(stops, choice.numbers["work_p99_ms"])
        self.layout.display = ""
        self._draw()

    def static(self) -> str:
        """Embed the picture as an image, because untrusted notebooks lose inline SVG."""
        row = self._row()
        svg = b64encode(self._histogram.svg(row, standalone=True).encode()).decode()
        alt = escape(self._histogram.alt(row))
        return f'<img src="data:image/svg+xml;base64,{svg}" alt="{alt}">\n{self.costs.value}'

    def _row(self) -> Row:
        return self._estimate(max(self.slider.value, self._shortest_ms))

    def _draw(self, _: object = None) -> None:
        assert self._choice is not None
        row = self._row()
        self.picture.value = self._histogram.svg(row)
        self.costs.value = _describe_costs(row, self._choice)


def _nearest(stops: list[int], ms: float) -> int:
    return min(stops, key=lambda stop: abs(stop - ms))


def _describe_costs(row: Row, choice: TtlChoice) -> str:
    def per_day(count: float) -> str:
        return f"{count:,.0f}" if count >= 10 else f"{count:.2g}"

    sample, wait = f"{len(choice.durations):,} measured runs", format_time(row.ttl_ms)
    if row.expired_runs:
        expiries = (
            f"<b>Leases that expire too early: about {per_day(row.expiries_per_day)} a day</b> "
            f"({row.expired_runs:,} of the {sample})."
        )
    else:
        expiries = (
            f"<b>Leases that expire too early: none in the {sample}</b>, "
            f"but up to {per_day(row.expiries_per_day_high)} a day could go unseen."
        )
    limit = choice.numbers["recover_ms"]
    comparison = "more than" if row.ttl_ms > limit else "within"
    return (
        f'<p role="status" style="line-height:1.6;margin:.3em 0">{expiries}<br>'
        f"<b>Wait after a crash: up to {wait}</b>, {comparison} the limit of {format_time(limit)}."
        f"<br>Recommended TTL: {recommendation(choice)}.</p>"
    )
