"""Draw the result of `contend` as a chart of the worker pool."""

from lockcourse.bugs.contention import Contention
from locklab.drawing.sheet import COLUMNS, Picture, Sheet
from locklab.drawing.svg import number
from locklab.drawing.vocabulary import DEFAULT_WIDTH, LABEL_WIDTH, MARGIN

#: The height of the plot area in pixels, which represents the whole pool.
HEIGHT = 120


def contention_picture(
    found: Contention, *, theme: str = "card", width: int = DEFAULT_WIDTH
) -> Picture:
    """Draw a stacked area chart of working and waiting workers over time.

    Args:
        found: the simulation result from `contend`.
    """
    sheet = _PoolPlot(found, width)
    samples = found.busy  # (working, waiting) at equal intervals
    working = [count for count, _ in samples]
    occupied = [count + waiting for count, waiting in samples]
    sheet.area(working, [0] * len(working), "A")
    sheet.area(occupied, working, "B")
    sheet.frame(found)
    setting = found.setting
    title = (
        f"{setting.workers} workers for {setting.seconds:g} s: "
        f"{setting.arrivals_per_s:g} requests/s, "
        f"hold time {setting.hold_ms:g} ms, retry budget {setting.budget_ms:g} ms"
    )
    return Picture(sheet.svg(title, str(found), theme), str(found))


class _PoolPlot(Sheet):
    """A plot with time on the x axis and the number of workers on the y axis."""

    def __init__(self, result: Contention, width: int) -> None:
        super().__init__(COLUMNS, ("A", "B"), width)
        self._sample_width = (self.width - LABEL_WIDTH - 3 * MARGIN) / len(result.busy)
        self._worker_height = HEIGHT / result.setting.workers
        self._top = self.y + 24
        self.y = self._top + HEIGHT + 24

    def area(self, tops: list[int], bottoms: list[int], colour: str) -> None:
        """Fill the area between two step curves, in the timeline colour "A" or "B"."""
        upper_edge = "".join(
            f"V{self._y_for(top)}H{number(LABEL_WIDTH + (n + 1) * self._sample_width)}"
            for n, top in enumerate(tops)
        )
        lower_edge = "".join(
            f"V{self._y_for(bottom)}H{number(LABEL_WIDTH + n * self._sample_width)}"
            for n, bottom in reversed(list(enumerate(bottoms)))
        )
        line = f"M{LABEL_WIDTH} {self._y_for(bottoms[0])}{upper_edge}{lower_edge}Z"
        # `back` is the background layer. A CSS class such as "wA" or "hA" selects the colour.
        self.back += [self.path(line, f"area {kind}{colour}") for kind in ("tint w", "hatch h")]

    def _y_for(self, workers: float) -> str:
        return number(self._top + HEIGHT - workers * self._worker_height)

    def frame(self, result: Contention) -> None:
        """Draw the axes and the legend."""
        right = LABEL_WIDTH + len(result.busy) * self._sample_width
        top, bottom = number(self._top), number(self._top + HEIGHT)
        self.back.append(self.path(f"M{LABEL_WIDTH} {top}H{number(right)}", "time"))
        self.back.append(self.path(f"M{LABEL_WIDTH} {bottom}H{number(right)}", "guide"))
        self.draw_text(f"{result.setting.workers} workers", LABEL_WIDTH - 8, self._top + 4.5, "end")
        self.draw_text("0", LABEL_WIDTH - 8, self._top + HEIGHT + 4.5, "end")
        for tick in range(7):
            seconds = result.setting.seconds * tick / 6
            self.draw_text(
                f"{seconds:g} s",
                LABEL_WIDTH + (right - LABEL_WIDTH) * tick / 6,
                self._top + HEIGHT + 17,
                "quiet",
            )
        for x, colour, label in (
            (LABEL_WIDTH, "A", "working"),
            (LABEL_WIDTH + 110, "B", "waiting to retry"),
        ):
            self.back += [
                self.rect(x, self._top - 22, 24, 13, f"{kind}{colour}")
                for kind in ("tint w", "hatch h", "line w")
            ]
            self.draw_text(label, x + 30, self._top - 11, "start")
