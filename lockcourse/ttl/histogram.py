"""Draw a histogram of run durations with a chosen TTL and the recommended one.

Both axes are logarithmic, because the rare slow runs decide the TTL. The time axis spans the TTLs
that the slider offers, so that the slider's handle sits below the TTL's line.
"""

import math
from bisect import bisect_right
from collections.abc import Iterator
from itertools import pairwise

from lockcourse.ttl.calculation import Row, TtlChoice
from locklab.drawing.svg import element, text

WIDTH, HEIGHT = 720, 250
#: The edges of the plot. The labels above it have a line each, so they cannot overlap.
LEFT, RIGHT_MARGIN, TOP, BOTTOM = 60, 30, 44, 206
#: Okabe-Ito colours, which are visible on light and dark backgrounds.
BLUE, ORANGE, GREEN = "#3a94c9", "#d55e00", "#009e73"
#: Round numbers at almost equal distances on a logarithmic axis.
_STEPS = (10, 11, 12, 14, 16, 18, 20, 22, 25, 28, 32, 36, 40, 45, 50, 56, 63, 70, 80, 90)


def format_time(ms: float) -> str:
    return f"{ms / 1000:,.2f}".rstrip("0").rstrip(".") + " s" if ms >= 1000 else f"{ms:.3g} ms"


def recommendation(choice: TtlChoice) -> str:
    """Name the recommended TTL, and say whether it needs renewal."""
    renewal = "without renewal" if choice.renew_every_ms is None else "with renewal"
    return f"{format_time(choice.ttl_ms)}, {renewal}"


class Histogram:
    """The durations behind a recommendation.

    Attributes:
        edges: the limits of the bars in ms, from below the fastest run to beyond the longest TTL
            that is worth comparing.
    """

    def __init__(self, choice: TtlChoice, width: int = WIDTH) -> None:
        self._choice = choice
        self._width, self._right = width, width - RIGHT_MARGIN
        first = min(choice.durations.ordered[0], choice.ttl_ms) / 1.2
        last = math.ceil(2 * max(choice.max_ms, *(row.ttl_ms for row in choice.rows)))
        steps = (step * 10**power for power in range(len(str(last))) for step in _STEPS)
        self.edges = [ms for ms in steps if first <= ms <= last]
        # The first bar includes any runs that are too short for the axis.
        ends = [bisect_right(choice.durations.ordered, edge) for edge in self.edges[1:]]
        self._counts = [end - start for start, end in pairwise([0, *ends])]

    def svg(self, row: Row, *, standalone: bool = False) -> str:
        """Draw the picture for one TTL.

        Args:
            standalone: use black on white, for an image that cannot inherit the page's colours.
        """
        parts = [*self._recommended(), *self._bars(row), *self._axes(), *self._marker(row)]
        return element(
            "svg",
            "".join(parts),
            xmlns="http://www.w3.org/2000/svg",
            viewBox=f"0 0 {self._width} {HEIGHT}",
            width=self._width,
            role="img",
            aria_label=self.alt(row),
            fill="currentColor",
            font_family="system-ui, sans-serif",
            font_size=13,
            style="background:#fff;color:#1b1b1b" if standalone else "display:block;width:100%",
        )

    def alt(self, row: Row) -> str:
        ordered = self._choice.durations.ordered
        return (
            f"Histogram of {len(ordered):,} runs from {format_time(ordered[0])} to "
            f"{format_time(ordered[-1])}. {row.expired_runs:,} of them outlast a TTL of "
            f"{format_time(row.ttl_ms)}."
        )

    def _x(self, ms: float) -> float:
        """Give each bar the same width, because the slider's stops are evenly spaced."""
        index = min(max(bisect_right(self.edges, ms) - 1, 0), len(self._counts) - 1)
        low, high = self.edges[index : index + 2]
        position = index + max(0, ms - low) / (high - low)
        return round(LEFT + (self._right - LEFT) * position / len(self._counts), 1)

    def _y(self, count: int) -> float:
        """Start the axis at one half, so that a single run has a visible bar."""
        share = math.log(2 * count) / math.log(3 * max(self._counts))
        return round(BOTTOM - (BOTTOM - TOP) * share, 1)

    def _bars(self, row: Row) -> Iterator[str]:
        for (low, high), count in zip(pairwise(self.edges), self._counts, strict=True):
            if count:
                x, y = self._x(low), self._y(count)
                colour = ORANGE if low >= row.ttl_ms else BLUE
                width = self._x(high) - x - 1
                yield element("rect", x=x, y=y, width=width, height=BOTTOM - y, fill=colour)

    def _recommended(self) -> Iterator[str]:
        x = self._x(self._choice.ttl_ms)
        yield element("rect", x=x - 3, y=20, width=6, height=BOTTOM - 20, fill=GREEN, opacity=0.5)
        centre = min(max(x, 130), self._width - 130)
        label = f"recommended: {recommendation(self._choice)}"
        yield text(label, centre, 14, text_anchor="middle")

    def _marker(self, row: Row) -> Iterator[str]:
        x = self._x(row.ttl_ms)
        yield element("path", d=f"M{x} {TOP - 4}V{BOTTOM}", stroke="currentColor", stroke_width=2)
        label = f"TTL {format_time(row.ttl_ms)}"
        yield text(
            label, min(x, self._width - 45), TOP - 9, text_anchor="middle", font_weight="bold"
        )

    def _axes(self) -> Iterator[str]:
        yield element("path", d=f"M{LEFT} {TOP}V{BOTTOM}H{self._right}", stroke="gray", fill="none")
        yield text("runs", LEFT - 6, TOP - 2, text_anchor="end")
        for power in range(len(str(max(self._counts)))):
            yield text(f"{10**power:,}", LEFT - 6, self._y(10**power) + 4, text_anchor="end")
        bar_width = (self._right - LEFT) / len(self.edges)
        labelled = ("1", "2", "5") if bar_width >= 9 else ("1",)
        for ms in self.edges:
            if str(ms).rstrip("0") in labelled:
                yield text(format_time(ms), self._x(ms), BOTTOM + 17, text_anchor="middle")
        centre = (LEFT + self._right) / 2
        yield text("duration of a run", centre, HEIGHT - 8, text_anchor="middle")
