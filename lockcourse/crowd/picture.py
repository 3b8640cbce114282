"""Draw a panel for each function, with a row for each request, on a common time axis."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import count, cycle
from math import ceil

from lockcourse.crowd.run import (
    DEFAULT_NOUN,
    Handler,
    Outcome,
    Request,
    Run,
    Status,
    Summary,
    send_requests,
    sharing_note,
)
from locklab.drawing.sheet import Picture, Sheet
from locklab.drawing.svg import number, wrap
from locklab.drawing.vocabulary import SANS_EM
from locklab.engine.model.errors import LabkitError
from locklab.engine.program import Setup

#: This is legible in the website's column. A notebook enlarges it.
_WIDTH = 800
_PADDING = 22
_PANEL_WIDTH_MIN, _PANEL_WIDTH_MAX = 250, 490
_TEXT_LINE = 18
#: Rows share this height, within the limits for one row.
_ROWS_HEIGHT, _ROW_MIN, _ROW_MAX = 200, 10, 22
_MAX_TICKS = 5
_CIRCLE = "m-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0"
#: The path and CSS class at the end of a row. Different results get a dot, a ring and a diamond.
#: A failure gets a cross, and a request that would go on gets an arrow.
_MARKERS = {
    Status.ANSWERED: [(_CIRCLE, "alarm"), (_CIRCLE, "open thin w"), ("m0-5l5 5-5 5-5-5z", "alarm")],
    Status.FAILED: [("m-3.5-3.5l7 7m0-7l-7 7", "frame")],
    Status.UNFINISHED: [("m-3.5-3.5l7 3.5-7 3.5", "frame")],
}
_SOLID, _HOLLOW = "full wA", "open thin wA"


@dataclass(frozen=True, repr=False)
class RequestsPicture(Picture):
    """`svg_at(width, theme)` redraws the same runs, without sending the requests again."""

    svg_at: Callable[..., str] = field(compare=False)


def many_requests(
    handlers: Handler | Mapping[str, Handler],
    *,
    requests: int = 20,
    per_second: float = 8,
    setup: Setup | Mapping[str, Setup] | None = None,
    work: str | None = DEFAULT_NOUN,
    summary: Summary | None = None,
    theme: str = "card",
    width: int = _WIDTH,
) -> RequestsPicture:
    """Send requests through a function, and draw when each one waits, works, returns or fails.

    Each request runs once. They share Python variables, which separate servers would not, so a
    note names any that they change. They arrive at even intervals, and the panels share a time
    axis.

    `me.work(2)` is a bar of two seconds, whatever the load. If there is work both under a Redis
    lock and outside it, the bars outside it are hollow. A sleep or a blocked command is a thin
    line, and a lock's expiry is a dashed one. A key counts as a lock if its name contains "lock",
    or if a request sets it with NX and then works or waits. The first 40 lines that each panel
    prints appear above the picture.

    >>> def report(me):
    ...     if not me.redis.get("report"):
    ...         me.work(1)
    ...         me.redis.set("report", "sales")
    ...     return "sales"
    >>> many_requests(report)
    report: 8 builds, 8 s of work. Time taken: 0.4 s on average, 1 s at most. 20 returned 'sales'.

    Args:
        handlers: a worker function, or several by title. Each gets its own stores and panel.
        requests: how many requests arrive, up to 26.
        per_second: their rate of arrival.
        setup: called as `setup(lab)` to store the initial data. A mapping gives some of the
            titles a setup of their own.
        work: the noun for one call of `me.work`, or None to leave the calls uncounted.
        summary: called as `summary(lab)` once all of a panel's requests have ended. It reads the
            final data, and returns a line to show under the panel, such as "Final stock: 88".
        theme, width: as for `timeline`.
    """
    if not isinstance(handlers, Mapping):
        handlers = {getattr(handlers, "__name__", "Requests"): handlers}
    if not handlers:
        raise LabkitError('many_requests() needs a function, as in {"No lock": get_report}.')
    if summary is not None and not callable(summary):
        raise LabkitError('summary needs a function, as in lambda lab: lab.redis.get("stock").')
    setups = setup if isinstance(setup, Mapping) else dict.fromkeys(handlers, setup)
    if unknown := [title for title in setups if title not in handlers]:
        raise LabkitError(f"setup has the title {unknown[0]!r}. Use one of {list(handlers)}.")
    runs = {
        str(title): send_requests(handler, requests, per_second, setups.get(title), summary)
        for title, handler in handlers.items()
    }
    description = "\n".join(_describe(title, run, work) for title, run in runs.items())
    if note := sharing_note(runs.values()):
        description += f"\n{note}"
    for title, run in runs.items():
        if run.printed:
            print(f"{title}:", *run.printed, sep="\n")

    def svg_at(width: int, theme: str = theme) -> str:
        sheet = _Panels(runs, work, width)
        sheet.draw()
        return sheet.svg("What each request does", description, theme)

    return RequestsPicture(svg_at(width), description, svg_at)


def _describe(title: str, run: Run, noun: str | None) -> str:
    parts = [*run.totals(noun), *map(str, run.outcomes())]
    if run.expiries_ms:
        parts.append(f"Expired locks: {len(run.expiries_ms)}")
    if run.summary:
        parts.append(run.summary)
    remarks = filter(None, [run.warning, run.hint(noun)])
    return " ".join([f"{title}: {'. '.join(parts)}.", *remarks])


def _ticks_ms(end_ms: int) -> range:
    """Return round times from zero to `end_ms`.

    >>> list(_ticks_ms(8_100))
    [0, 2000, 4000, 6000, 8000]
    """
    intervals = (digit * 10**power for power in count() for digit in (1, 2, 5))
    return range(0, end_ms + 1, next(ms for ms in intervals if end_ms <= ms * _MAX_TICKS))


class _Panels(Sheet):
    """Draws the panels side by side, in as many rows as the width requires.

    Attributes:
        end_ms: the end of every panel's time axis.
        left: the x coordinate of time zero in the current panel.
        axis_width: the width of one panel without its padding.
    """

    def __init__(self, runs: Mapping[str, Run], noun: str | None, width: int) -> None:
        super().__init__(1, ("A",))  # All work is drawn in worker A's colour.
        self.runs, self.noun = runs, noun
        rows = ceil(len(runs) / max(1, width // _PANEL_WIDTH_MIN))
        self.per_row = ceil(len(runs) / rows)
        self.column = min(_PANEL_WIDTH_MAX, width // self.per_row)
        self.width = self.per_row * self.column
        self.end_ms = max(100, *(run.end_ms for run in runs.values()))
        self.left, self.axis_width = _PADDING, self.column - 2 * _PADDING

    def draw(self) -> None:
        titles = list(self.runs)
        for first in range(0, len(titles), self.per_row):
            # Each part starts at the same height in all panels, however their text has wrapped.
            for draw_part in (self._heading, self._chart, self._outcomes):
                top = bottom = self.y
                for index, title in enumerate(titles[first : first + self.per_row]):
                    self.left, self.y = _PADDING + index * self.column, top
                    draw_part(title)
                    bottom = max(bottom, self.y)
                self.y = bottom + 8
        self._sharing_note()
        self._legend()

    def _x_at(self, ms: int) -> float:
        return self.left + self.axis_width * ms / self.end_ms

    def _text(self, content: str, class_: str, size: int = 13, indent: int = 0) -> None:
        for line in wrap(content, self.axis_width - indent, size, lines=12, em=SANS_EM):
            self.draw_text(line, self.left + indent, self.y + 13, f"{class_} start")
            self.y += _TEXT_LINE

    def _heading(self, title: str) -> None:
        run = self.runs[title]
        self._text(title, "head", 17)
        self.y += 3
        for line in run.totals(self.noun):
            self._text(line, "label damage" if run.warning else "label")

    def _chart(self, title: str) -> None:
        run = self.runs[title]
        row_height = min(_ROW_MAX, max(_ROW_MIN, _ROWS_HEIGHT // len(run.requests)))
        height = row_height * len(run.requests) + 4
        for ms in _ticks_ms(self.end_ms):
            self.under.append(self._stroke(self._x_at(ms), self.y, f"v{height}", "guide"))
            self.draw_text(f"{ms / 1000:g} s", self._x_at(ms), self.y + height + 14, "quiet")
        for ms in run.expiries_ms:
            self.front.append(self._stroke(self._x_at(ms), self.y, f"v{height}", "arrow later"))
        for outcome, marker in _with_markers(run):
            for request in outcome.requests:
                y = self.y + 2 + (run.requests.index(request) + 0.5) * row_height
                self._row(request, y, _HOLLOW if run.is_partly_locked else _SOLID)
                self.front.append(self._stroke(self._x_at(request.end_ms), y, *marker))
        self.y += height + 14

    def _row(self, request: Request, y: float, unlocked_class: str) -> None:
        start, end = self._x_at(request.arrival_ms), self._x_at(request.end_ms)
        self.back.append(self._stroke(start, y, f"H{number(end)}", "thin w"))
        for span in request.work:
            left, right = self._x_at(span.start_ms), self._x_at(span.end_ms)
            class_ = _SOLID if span.is_locked else unlocked_class
            # The gap separates one attempt from the next.
            self.back.append(self.rect(left, y - 4, max(1, right - left - 1.5), 8, class_))

    def _outcomes(self, title: str) -> None:
        run = self.runs[title]
        for outcome, marker in _with_markers(run):
            self.front.append(self._stroke(self.left + 4, self.y + 8.5, *marker))
            class_ = "label" if outcome.status is Status.ANSWERED else "label damage"
            self._text(str(outcome), class_, indent=15)
        self._text(run.summary, "label")
        self._text(run.warning, "label damage")
        self._text(run.hint(self.noun), "label")

    def _sharing_note(self) -> None:
        if note := sharing_note(self.runs.values()):
            for line in wrap(note, self.width - 2 * _PADDING, 13, lines=12, em=SANS_EM):
                self.draw_text(line, _PADDING, self.y + 13, "label start")
                self.y += _TEXT_LINE
            self.y += 8

    def _legend(self) -> None:
        self.left = _PADDING
        self._text("Each row is one request or job.", "quiet", 12)
        x, y = _PADDING, self.y + 10
        self.back.append(self.rect(x, y - 4, 24, 8, _SOLID))
        self.draw_text("working", x + 30, y + 4, "quiet start")
        self.back.append(self._stroke(x + 100, y, "h24", "thin w"))
        self.draw_text("waiting", x + 130, y + 4, "quiet start")
        if any(run.expiries_ms for run in self.runs.values()):
            self.back.append(self._stroke(x + 200, y - 8, "v17", "arrow later"))
            self.draw_text("the lock expires", x + 208, y + 4, "quiet start")
        if any(run.is_partly_locked for run in self.runs.values()):
            self.back.append(self.rect(x, y + _TEXT_LINE - 4, 24, 8, _HOLLOW))
            self.draw_text("working outside the lock", x + 30, y + _TEXT_LINE + 4, "quiet start")
            self.y += _TEXT_LINE
        self.y += 26

    def _stroke(self, x: float, y: float, commands: str, class_: str) -> str:
        return self.path(f"M{number(x)} {number(y)}{commands}", class_)


def _with_markers(run: Run) -> Iterator[tuple[Outcome, tuple[str, str]]]:
    markers = {status: cycle(shapes) for status, shapes in _MARKERS.items()}
    for outcome in run.outcomes():
        yield outcome, next(markers[outcome.status])
