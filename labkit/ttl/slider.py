"""A slider along the time axis of the durations' histogram, which shows what each TTL costs."""

from collections.abc import Callable

import ipywidgets as widgets

from lockcourse.ttl.calculation import Row, TtlChoice
from lockcourse.ttl.histogram import LEFT, RIGHT_MARGIN, WIDTH, Histogram
from lockcourse.ttl.stops import Stops, describe_costs
from locklab.drawing.svg import svg_image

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
            layout={"width": f"{(WIDTH - RIGHT_MARGIN + _HANDLE) / WIDTH:.1%}", "margin": "0"},
        )
        self.slider.observe(self._draw, "value")
        super().__init__([self.picture, self.slider, self.costs])
        self.layout.max_width = f"{WIDTH}px"
        self.layout.display = "none"

    def show(self, choice: TtlChoice) -> None:
        """Show a recommendation, and move the slider to its initial position."""
        if choice is self._choice:
            return
        self._choice, self._histogram = choice, Histogram(choice)
        self._stops = Stops(choice)
        self.slider.options = self._stops.ttls_ms
        self.slider.value = self._stops.initial_ms
        self.layout.display = ""
        self._draw()

    def static(self) -> str:
        """The picture and the costs, for viewers without a kernel."""
        row = self._row()
        image = svg_image(self._histogram.svg(row, standalone=True), self._histogram.alt(row))
        return f"{image}\n{self.costs.value}"

    def _row(self) -> Row:
        return self._estimate(max(self.slider.value, self._stops.shortest_ms))

    def _draw(self, _: object = None) -> None:
        assert self._choice is not None
        row = self._row()
        self.picture.value = self._histogram.svg(row)
        costs = describe_costs(row, self._choice)
        self.costs.value = f'<p role="status" style="line-height:1.6;margin:.3em 0">{costs}</p>'
