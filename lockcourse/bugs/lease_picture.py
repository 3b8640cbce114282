"""Draw the result of `lease_run` as a timeline with a linear time axis."""

from collections.abc import Sequence

from lockcourse.bugs.lease import CriticalSection, Run
from locklab.drawing.sheet import COLUMNS, Picture, Sheet
from locklab.drawing.story import Span
from locklab.drawing.svg import number, text
from locklab.drawing.vocabulary import DEFAULT_WIDTH, LABEL_WIDTH, MARGIN, WIDTH_MIN

#: The height depends only on the number of workers, so nothing jumps when a slider moves.
_LOCK_Y, _FIRST_WORKER_Y, _WORKER_HEIGHT = 44, 100, 62
_CHARACTER_WIDTH, _LABEL_PADDING, _LABEL_GAP = 7, 12, 4


def lease_picture(
    run: Run, *, theme: str = "card", until_ms: int = 0, width: int = DEFAULT_WIDTH
) -> Picture:
    """Draw the lock, the workers and the counter, each in its own lane.

    Args:
        until_ms: extend the axis to at least this time, so that pictures can share a scale.
    """
    until_ms = max(until_ms, run.end_ms)
    sheet = _TimeSheet(run, until_ms, width)
    sheet.lock(run)
    for index, section in enumerate(run.sections):
        sheet.worker(section, 0 if index else run.pause_ms, _lane_y(index))
    sheet.count(run)
    sheet.axis(until_ms)
    title = (
        f"timeline to scale: TTL {run.ttl_ms:,} ms, pause of A {run.pause_ms:,} ms, "
        f"work {run.work_ms:,} ms, workers {', '.join(sheet.worker_names)}"
    )
    return Picture(sheet.svg(title, str(run), theme), str(run))


def first_lane_point(at_ms: int, run: Run, until_ms: int, width: int) -> tuple[float, float]:
    """Return the (x, y) coordinates of a time on the first worker's lane."""
    return _TimeSheet(run, until_ms, width).x(at_ms), _FIRST_WORKER_Y


def _lane_y(index: int) -> int:
    return _FIRST_WORKER_Y + index * _WORKER_HEIGHT


def _text_width(label: str) -> int:
    return len(label) * _CHARACTER_WIDTH


def _label_width(label: str) -> int:
    return _text_width(label) + _LABEL_PADDING


class _TimeSheet(Sheet):
    """A canvas with a single row, whose positions are milliseconds instead of step numbers."""

    def __init__(self, run: Run, until_ms: int, width: int) -> None:
        super().__init__(COLUMNS, tuple(section.worker for section in run.sections), width)
        self._units_per_ms = (self.width - LABEL_WIDTH - 3 * MARGIN) / until_ms
        self._count_y = _lane_y(len(run.sections)) - 16

    def x(self, at: float) -> float:
        return LABEL_WIDTH + at * self._units_per_ms

    def in_row(self, at: float | None) -> bool:
        return at is not None

    def x_range(self, start: float, end: float | None) -> tuple[float, float] | None:
        return None if end is None else (self.x(start), self.x(end))

    def lock(self, run: Run) -> None:
        """Draw who holds the lock, and say whether it expires."""
        self._lane_title("Lock", _LOCK_Y)
        for section in run.sections:
            name, end = section.worker, min(section.leave_ms, section.expiry_ms)
            self.bar(Span(section.enter_ms, end, name), _LOCK_Y, 16, plain=True)
            wordings = [f"held by {name}"], ["held", f"by {name}"], [name]
            self._label_span(wordings, section.enter_ms, end, _LOCK_Y)
        ends = [section.expiry_ms for section in run.sections if section.is_stale]
        # The others do not pause, so if one of their locks expires, all of them do.
        label = "every lock expires" if ends[1:] else "A's lock expires"
        if not ends:
            label, ends = "A releases in time", [run.sections[0].leave_ms]
        top = _LOCK_Y - 23
        ticks = "".join(f"H{number(self.x(at))}v39v-39" for at in ends)
        self.back.append(self.path(f"M{number(self.x(ends[0]))} {top}{ticks}", "arrow"))
        (x,) = self._spread([label], [(ends[0] + ends[-1]) / 2])
        self.draw_text(label, x, top - 5)

    def worker(self, section: CriticalSection, pause_ms: int, y: float) -> None:
        """Draw a worker's wait, read, work, pause and write."""
        colour, start, end = f"w{section.worker}", section.enter_ms, section.leave_ms
        self._lane_title(f"Worker {section.worker}", y)
        self.horizontal_line(0, start, y, "guide")
        self.horizontal_line(start, end - pause_ms, y, f"line {colour}")
        self.horizontal_line(end - pause_ms, end, y, f"line wait {colour}")
        self._label_span([["waits for the lock"], ["waits"]], 0, start, y, on_line=True)
        self._label_span([["paused"]], end - pause_ms, end, y, on_line=True)
        self.front += [
            self.circle(self.x(start), y, 4, f"open {colour}"),
            self.circle(self.x(end), y, 6, f"full {colour}"),
        ]
        read, write = f"reads {section.read}", f"writes {section.wrote}"
        read_x, write_x = self._spread([read, write], [start, end])
        usual = f"tint {colour}", f"thin {colour}"
        self._pill(read, read_x, y - 23, usual)
        self._pill(write, write_x, y - 23, ["frame"] if section.is_stale else usual)
        for x, at in ((read_x, start), (write_x, end)):
            leader = f"M{number(x)} {number(y - 13)}L{number(self.x(at))} {number(y)}"
            self.back.append(self.path(leader, f"thin {colour}"))
        if section.is_stale:
            note = "without the lock"
            (x,) = self._spread([note], [end])
            self._clear(note, x, y + 18)
            self.draw_text(note, x, y + 22, "damage")

    def count(self, run: Run) -> None:
        """Draw the counter's value after each write, and say whether the last one is right."""
        y = self._count_y
        self._lane_title("Counter", y)
        writes = sorted(run.sections, key=lambda section: section.leave_ms)
        labels = ["0", *(str(section.wrote) for section in writes)]
        labels[-1] += f", should be {len(writes)}" if run.lost else ", correct"
        centres = self._spread(labels, [0, *(section.leave_ms for section in writes)])
        for label, x in zip(labels[:-1], centres, strict=False):
            self.draw_text(label, x, y + 4)
        self.draw_text(labels[-1], centres[-1], y + 4, "strong damage" if run.lost else "strong")
        for section, label, centre in zip(writes, labels[1:], centres[1:], strict=True):
            x, reach = self.x(section.leave_ms), _text_width(label[1:]) / 2
            tip = min(max(x, centre - reach), centre + reach)
            top = _lane_y(run.sections.index(section))
            arrow = f"M{number(x)} {top}V{y - 21}L{number(tip)} {y - 16}v7m-3-4l3 4l3-4"
            self.under.append(self.path(arrow, f"thin w{section.worker}", opacity="0.6"))

    def axis(self, end_ms: int) -> None:
        """Label the time axis with as many round numbers as fit."""
        y = self._count_y + 14
        scale = 10 ** max(len(str(end_ms)) - 2, 0)  # the place value of the second digit
        ticks_max = 8 if self.width > WIDTH_MIN else 5
        step = next(n * scale for n in (1, 2, 5, 10, 20) if end_ms <= ticks_max * n * scale)
        self.horizontal_line(0, end_ms, y, "guide")
        self.draw_text("time →", MARGIN, y + 15, "quiet start")
        for at in range(0, end_ms + 1, step):
            self.draw_text(f"{at:,}" if at else "0 ms", self.x(at), y + 15, "quiet")
        self.y = y + 20

    def _spread(self, labels: Sequence[str], times_ms: Sequence[float]) -> list[float]:
        """Centre a row of labels on their times, then move them apart and away from the edges."""
        widths = [_label_width(label) + _LABEL_GAP for label in labels]
        centres = [self.x(at) for at in times_ms]
        for index in range(1, len(centres)):
            distance = (widths[index - 1] + widths[index]) / 2
            centres[index] = max(centres[index], centres[index - 1] + distance)
        right = float(self.width - _LABEL_GAP)
        for index in reversed(range(len(centres))):
            centres[index] = min(centres[index], right - widths[index] / 2)
            right = centres[index] - widths[index] / 2
        return centres

    def _label_span(
        self, wordings: Sequence[list[str]], start: int, end: int, y: float, on_line: bool = False
    ) -> None:
        """Draw the first wording, given as its lines, that fits between two times."""
        x = self.x((start + end) / 2)
        room = self.x(end) - self.x(start) - (22 if on_line else 5)  # a line ends in dots
        lines = next((lines for lines in wordings if max(map(_text_width, lines)) <= room), [])
        for index, line in enumerate(lines):
            if on_line:
                self._clear(line, x, y)
            self._plain_text(line, x, y + 14 * (index - (len(lines) - 1) / 2))

    def _pill(self, label: str, x: float, y: float, classes: Sequence[str]) -> None:
        width = _label_width(label)
        for class_ in ("ground", *classes):
            self.front.append(self.rect(x - width / 2, y - 10, width, 20, class_, 10))
        self._plain_text(label, x, y)

    def _clear(self, label: str, x: float, y: float) -> None:
        """Cover the lines that would run through a label."""
        width = _text_width(label) + _LABEL_GAP
        self.back.append(self.rect(x - width / 2, y - 7, width, 14, "ground"))

    def _plain_text(self, label: str, x: float, y: float) -> None:
        """Centre a label on a point, without the halo that would show on a tinted background."""
        self.front.append(text(label, x, y + 4, "plain"))

    def _lane_title(self, title: str, y: float) -> None:
        self.front.append(text(title, MARGIN, y + 4, "lane-title start"))
