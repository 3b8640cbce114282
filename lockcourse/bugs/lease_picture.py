"""Draw the result of `lease_run` as a timeline with a linear time axis."""

from __future__ import annotations

from lockcourse.bugs.lease import CriticalSection, Run
from locklab.drawing.sheet import COLUMNS, Picture, Sheet
from locklab.drawing.story import Span
from locklab.drawing.svg import element, number, path
from locklab.drawing.vocabulary import DEFAULT_WIDTH, LABEL_WIDTH, MARGIN, WIDTH_MIN


def lease_picture(
    run: Run, *, theme: str = "card", until_ms: int = 0, width: int = DEFAULT_WIDTH
) -> Picture:
    """Draw the workers, the lock and the counter, each in its own lane.

    Args:
        until_ms: extend the axis to at least this time, so that pictures can share a scale.
    """
    until_ms = max(until_ms, run.end_ms)
    sheet = _TimeSheet(run, until_ms, width)
    sheet.axis(until_ms)
    lane_y = {section.worker: sheet.worker(section, run.pause_ms) for section in run.sections}
    for names, start, end in run.overlaps:
        sheet.overlap(lane_y[names[0]], lane_y[names[-1]], start, end)
    sheet.lock(run)
    sheet.count(run)
    sheet.overlap_legend()
    title = (
        f"timeline to scale: TTL {run.ttl_ms:,} ms, pause of A {run.pause_ms:,} ms, "
        f"work {run.work_ms:,} ms, workers {', '.join(sheet.worker_names)}"
    )
    return Picture(sheet.svg(title, str(run), theme), str(run))


def first_lane_point(at_ms: int, run: Run, until_ms: int, width: int) -> tuple[float, float]:
    """Return the (x, y) coordinates of a time on the first worker's lane."""
    sheet = _TimeSheet(run, until_ms, width)
    sheet.axis(until_ms)
    return sheet.x(at_ms), sheet.worker(run.sections[0], run.pause_ms)


class _TimeSheet(Sheet):
    """A canvas with a single row, whose positions are milliseconds instead of step numbers."""

    def __init__(self, run: Run, until_ms: int, width: int) -> None:
        super().__init__(COLUMNS, tuple(section.worker for section in run.sections), width)
        self._units_per_ms = (self.width - LABEL_WIDTH - 3 * MARGIN) / until_ms

    def x(self, at: float) -> float:
        return LABEL_WIDTH + at * self._units_per_ms

    def in_row(self, at: float | None) -> bool:
        return at is not None

    def x_range(self, start: float, end: float | None) -> tuple[float, float] | None:
        return None if end is None else (self.x(start), self.x(end))

    def axis(self, end_ms: int) -> None:
        """Label the time axis with as many round numbers as fit."""
        scale = 10 ** max(len(str(end_ms)) - 2, 0)  # the place value of the second digit
        ticks_max = 8 if self.width > WIDTH_MIN else 5
        step = next(n * scale for n in (1, 2, 5, 10, 20) if end_ms <= ticks_max * n * scale)
        for at in range(0, end_ms + 1, step):
            self.draw_text(f"{at:,}" if at else "0 ms", self.x(at), self.y + 10, "quiet")
        self.y += 24

    def worker(self, section: CriticalSection, pause_ms: int) -> float:
        """Draw a worker's wait, critical section, pause and write. Return the lane's y."""
        y, name = self.y + 20, section.worker
        badge = element("circle", cx=LABEL_WIDTH - 28, cy=y, r=12, class_=f"line w{name}")
        self.front.append(badge)
        self.draw_text(name, LABEL_WIDTH - 28, y + 5.5, "name")
        self.horizontal_line(0, section.enter_ms, y, f"line wait w{name}")
        self.bar(Span(section.enter_ms, section.leave_ms, name), y, 9)
        if name == "A" and pause_ms:
            left, right = self.x(section.leave_ms - pause_ms), self.x(section.leave_ms)
            self.back.append(self.rect(left, y - 11, right - left, 22, "ground"))
            ticks = f"M{number(left)} {number(y - 9)}v18M{number(right)} {number(y - 9)}v18"
            self.back.append(path(ticks, f"line w{name}"))
            for edge in (y - 9, y + 9):
                self.horizontal_line(
                    section.leave_ms - pause_ms, section.leave_ms, edge, f"line wait w{name}"
                )
            expiry_x = self.x(
                section.expiry_ms
            )  # keep the label clear of an overlap box starting here
            middle = (left + (expiry_x if left + 60 < expiry_x < right else right)) / 2
            self.draw_text("paused" if right - left > 60 else "", middle, y + 4)
        self.front.append(self.dot(section, y))
        if section.is_stale:
            self.warning_label("stale", self.x(section.leave_ms) - 22, y - 31, 44)
        self.y = y + 24
        return y

    def dot(self, section: CriticalSection, y: float) -> str:
        return element(
            "circle", cx=self.x(section.leave_ms), cy=y, r=8, class_=f"full w{section.worker}"
        )

    def overlap(self, top: float, bottom: float, start: int, end: int) -> None:
        left, right = self.x(start), self.x(end)
        self.back.append(self.rect(left, top - 13, right - left, bottom - top + 26, "clash"))

    def overlap_legend(self) -> None:
        """Label the overlap box below the lanes, because the box may be too narrow for text."""
        self.back.append(self.rect(MARGIN, self.y, 24, 16, "clash"))
        self.draw_text("workers overlap in the critical section", MARGIN + 32, self.y + 12, "start")
        self.y += 24

    def lock(self, run: Run) -> None:
        """Draw the leases, with a vertical line wherever one expires before its release."""
        y = self.y + 16
        self.lane_name("lock", y)
        for section in run.sections:
            extent = self.bar(
                Span(section.enter_ms, min(section.leave_ms, section.expiry_ms), section.worker),
                y,
                12,
            )
            if extent is not None and extent[1] - extent[0] > 30:
                self.draw_text(section.worker, (extent[0] + extent[1]) / 2, y + 4.5, "code")
            if section.is_stale:
                self.back.append(
                    path(f"M{number(self.x(section.expiry_ms))} 30V{number(y + 16)}", "time")
                )
        self.y = y + 30

    def count(self, run: Run) -> None:
        """Draw each write, labelled with the count that it replaces and the one that it stores."""
        self.lane_name("count", self.y)
        # Labels alternate between two rows, and are omitted if they would collide.
        next_free_x = [0.0, 0.0]
        count = 0
        for index, section in enumerate(sorted(run.sections, key=lambda section: section.leave_ms)):
            self.front.append(self.dot(section, self.y))
            x, row = self.x(section.leave_ms), index % 2
            if x >= next_free_x[row]:
                label = f"{section.worker}: {count} → {section.wrote}"
                self.draw_text(label, min(x, self.width - 44), self.y + 22 + 15 * row, "code")
                next_free_x[row] = x + 75
            count = section.wrote
        self.y += 44
