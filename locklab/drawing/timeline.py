"""Draw a trace as a timeline, with one lane per worker, lock and value.

Steps are evenly spaced, and the clock is shown where it advances. `vocabulary.LEGEND` lists the
symbols. `timeline.js` must produce the same SVG, character for character.
"""

from __future__ import annotations

import re

from locklab.drawing import story as lanes
from locklab.drawing.sheet import Picture, Sheet
from locklab.drawing.story import Mark, Span, Story, Write
from locklab.drawing.svg import element, escape, number, path, wrap
from locklab.drawing.vocabulary import (
    COMMAND_LINES,
    CRASHES,
    CRASHES_BEFORE,
    LABEL_WIDTH,
    LEGEND,
    LINE_HEIGHT,
    MARGIN,
    MONO_EM,
    NEXT,
    NONE,
    PAGE_WIDTH,
    PAUSE,
    SANS_EM,
    SERVER_STEPS,
    SQL_LINES,
    SQL_VERBS,
    TIMED,
    VALUE_LANES_MAX,
    VIOLATED,
)
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Ended
from locklab.engine.model.trace import Trace


def timeline(
    trace: Trace,
    *,
    caption: str | None = None,
    lock: str = "*lock*",
    theme: str = "card",
    foot: tuple[str, ...] = (),
    width: int = PAGE_WIDTH,
) -> Picture:
    """Draw a trace.

    Args:
        caption: a heading inside the picture.
        lock: a pattern for the keys that are locks; all other keys are values.
        theme: "card" has an opaque, light background; "live" inherits the page's colours.
        foot: lines of code to print below the timeline.
        width: the maximum width. 360 is legible on a phone.
    """
    sheet = Timeline(Story(trace, lock), width)
    if caption:
        sheet.paragraph(caption, "head", 15)
    for first in range(1, sheet.steps + 1, sheet.per_row):
        if first > 1:
            sheet.separator()
        sheet.row(first, min(sheet.steps, first + sheet.per_row - 1))
    sheet.legend()
    if trace.broken is not None:
        sheet.verdict(f"{trace.broken}.")
    for line in foot:
        sheet.paragraph(line, "code", 13)
    return sheet.picture(theme)


def outcome(trace: Trace) -> str:
    """How a trace ends, in a few words."""
    if trace.broken is not None:
        return f"invariant violated: {trace.broken}"
    if trace.about_to:
        return trace.about_to
    return "no violation in this schedule" if trace.rule else "all workers have finished"


class Timeline(Sheet):
    """Draws the lanes of a `Story`. The CSS classes are described in timeline.css.

    Attributes:
        symbols: the keys of `LEGEND` that have been drawn.
        abbreviated: step number and full text of the commands that are shortened in this row.
        guide_gaps: for each step, the y range in which its caption interrupts the grid line.
    """

    #: Space above and below a worker's line, excluding text.
    above, below = 20, 24
    show_overlap_labels = True

    def __init__(self, story: Story, width: int) -> None:
        self.story, self.trace = story, story.trace
        self.step_count = len(self.trace.steps)
        # An unfinished trace gets an extra column for each worker's next command.
        self.has_next_column = bool(self.trace.about_to) and self.trace.broken is None
        self.guide_gaps: dict[int, tuple[str, str]] = {}
        self.symbols: set[str] = set()
        self.abbreviated: list[tuple[int, str]] = []
        self.label_height = 0  # beneath a worker, for the label of an overlap
        super().__init__(self.step_count + self.has_next_column, self.trace.worker_names, width)

    def row(self, first: int, last: int) -> None:
        """Draw all lanes for the steps from `first` to `last`."""
        self.first, self.last = first, last
        top = self.y
        has_overlap = any(self.x_range(span.start, span.end) for span in self.story.overlaps)
        self.label_height = 20 * (has_overlap and self.show_overlap_labels)
        self._header()
        lane_y = {worker: self._worker(worker) for worker in self.worker_names}
        for span in self.story.overlaps:
            self._overlap(span, lane_y)
        for key, leases in self.story.leases.items():
            self._lock(key, leases)
        keys = list(self.story.writes)
        for key in keys[:VALUE_LANES_MAX]:
            self._value(key, self.story.writes[key])
        if len(keys) > VALUE_LANES_MAX:
            self.draw_text(
                f"and {len(keys) - VALUE_LANES_MAX} more keys",
                LABEL_WIDTH,
                self.y + 8,
                "quiet start",
            )
            self.y += LINE_HEIGHT
        for step in self.trace.steps[first - 1 : last]:
            x, end = number(self.x(step.number)), number(self.y - 4)
            gap_top, gap_bottom = self.guide_gaps.get(step.number, (end, end))
            guide = f"M{x} {number(top + 40)}V{gap_top}M{x} {gap_bottom}V{end}"
            is_time = step.move.kind == moves.TIME
            (self.back if is_time else self.under).append(
                path(guide, "time" if is_time else "guide")
            )
        self.y += 10
        self._list_abbreviated()

    def _list_abbreviated(self) -> None:
        """Print the commands and errors that did not fit their columns, across the full width."""
        steps: dict[str, list[str]] = {}
        for at, command in sorted(self.abbreviated, key=lambda entry: entry[0]):
            steps.setdefault(command, []).append(NEXT if at > self.step_count else str(at))
        for command, numbers in steps.items():
            label = ", ".join(dict.fromkeys(numbers))
            label = label if label == NEXT else f"step {label}"
            indent = max(LABEL_WIDTH + 10, MARGIN + 8 * len(label))
            self.draw_text(label, MARGIN, self.y + 13, "quiet start")
            self.paragraph(command, "code", 13, indent)
            self.y -= 4
        self.y += 8 * bool(self.abbreviated)
        self.abbreviated = []

    def separator(self) -> None:
        self.under.append(path(f"M0 {number(self.y)}H{self.width}", "guide"))
        self.y += 12

    def legend(self) -> None:
        """Explain the symbols that have been drawn."""
        x = MARGIN
        for symbol, (label, icon) in LEGEND.items():
            if symbol not in self.symbols:
                continue
            width = 36 + int(len(label) * 12 * SANS_EM)
            if x + width > self.width:
                x, self.y = MARGIN, self.y + 20
            for data, class_ in icon:
                classes = f"icon {class_.replace('@', self.worker_names[0])}"
                self.front.append(path(f"M{x + 11} {number(self.y + 6)}{data}", classes))
            self.draw_text(label, x + 27, self.y + 10, "legend quiet start")
            x += width
        self.y += 24 * (x > MARGIN)

    def verdict(self, violation: str) -> None:
        self.warning_label(VIOLATED, MARGIN, self.y, 146)
        if len(violation) * 15 * SANS_EM < self.width - 2 * MARGIN - 156:
            self.paragraph(violation, "strong", 15, MARGIN + 156)
        else:
            self.y += 24
            self.paragraph(violation, "strong", 15)

    def picture(self, theme: str) -> Picture:
        schedule = f"schedule {self.trace.schedule}" if self.step_count else "an empty schedule"
        alt = f"timeline of {schedule}: {outcome(self.trace)}"
        return Picture(self.svg(alt, self.trace.spoken, theme), alt)

    def _header(self) -> None:
        """Step numbers, the schedule and the clock."""
        start_ms = self.trace.steps[self.first - 2].at_ms if self.first > 1 else 0
        self.draw_text("step", LABEL_WIDTH - 8, self.y + 17, "quiet end")
        self.draw_text(f"{start_ms} ms", LABEL_WIDTH - 8, self.y + 35, "quiet end")
        # Many invariants are checked only at the end, when the last step is rarely the cause.
        at_end = self.trace.broken_at == self.step_count and not self.trace.about_to
        for step in self.trace.steps[self.first - 1 : self.last]:
            x = self.x(step.number)
            # The CSS class "said" draws text in inverse colours.
            inverse = " said" * (step.number == self.trace.broken_at and not at_end)
            if inverse:
                width = 30 + 13 * len(str(step.move))
                self.front.append(self.rect(x - 24, self.y - 2, width, 25, "alarm", 5))
            self.draw_text(step.number, x - 4, self.y + 17, f"step code end{inverse}")
            self.draw_text(step.move, x, self.y + 17, f"move start{inverse}")
            if step.move.kind == moves.TIME:
                self.symbols.add("time")
                self.draw_text(f"{step.at_ms} ms", x, self.y + 35, "quiet")
            elif step.move.kind in SERVER_STEPS:
                self.draw_text(SERVER_STEPS[step.move.kind], x, self.y + 35)
        if self.has_next_column and self.last == self.steps:
            self.draw_text(NEXT, self.x(self.last), self.y + 16, "quiet")
        self.y += 44

    # -- workers ----------------------------------------------------------------------------------

    def _worker(self, worker: str) -> float:
        """Draw a worker's lane and return the y coordinate of its line."""
        y = self.y + self.above
        badge = element("circle", cx=LABEL_WIDTH - 28, cy=y, r=12, class_=f"line w{worker}")
        self.front.append(badge)
        self.draw_text(worker, LABEL_WIDTH - 28, y + 5.5, "name")
        for span in self.story.sections[worker]:
            if self.bar(span, y, 11):
                self.symbols.add("section")
        self._lifeline(worker, y)
        marks = [mark for mark in self.story.marks[worker] if self.in_row(mark.at)]
        heights = [self._mark(mark, worker, y) for mark in marks]
        pending = self.trace.pending[worker]
        if self.has_next_column and self.last == self.steps and not isinstance(pending, Ended):
            text_lines = self._command(str(pending), self.last)
            self.lines([(line, "code quiet") for line in text_lines], self.x(self.last), y + 26)
            heights.append(len(text_lines))
        self.y = y + self.below + LINE_HEIGHT * max(heights, default=0) + (self.label_height or 4)
        return y

    def _lifeline(self, worker: str, y: float) -> None:
        """The worker's line, from its first step to its last."""
        marks, end = self.story.marks[worker], self.story.ended.get(worker)
        begin = marks[0].at if marks else self.step_count + 1
        self.horizontal_line(lanes.START, begin, y, "guide")
        self.horizontal_line(
            begin, self.step_count + 0.5 if end is None else end, y, f"line w{worker}"
        )
        for span in self.story.idle[worker]:
            self._idle(span, y)
        if end is None:
            self.horizontal_line(self.step_count + 0.5, None, y, f"line later w{worker}")
        elif self.in_row(end) and all(mark.fault != moves.CRASH for mark in marks):
            self.symbols.add("end")
            stop = f"M{number(self.x(end))} {number(y)}h14m0-9v18"
            self.front.append(path(stop, f"line w{worker}"))

    def _idle(self, span: Span, y: float) -> None:
        """A labelled box that covers the worker's line while it is paused or waiting."""
        extent = self.x_range(span.start + 0.15, None if span.end is None else span.end - 0.15)
        if extent is None:
            return
        left, right = extent
        class_ = f"stall{' wait' * (span.text != PAUSE)} w{span.workers}"
        self.front.append(self.rect(left, y - 8, right - left, 16, class_, 8))
        label = span.text
        if label == TIMED and span.end is not None:
            self.symbols.add(TIMED)
            steps = self.trace.steps
            label = f"{steps[span.end - 1].at_ms - steps[span.start - 1].at_ms} ms"
        if right - left >= 50:
            self.draw_text(label, (left + right) / 2, y + 4)

    def _command(self, command: str, at: int) -> tuple[str, ...]:
        """Wrap a command to fit its column, or abbreviate it and list it below the lanes."""
        verb = command.partition(" ")[0]
        limit = SQL_LINES if verb.upper() in SQL_VERBS else COMMAND_LINES
        lines = wrap(command, self.column - 6, 13, lines=limit + 1)
        if len(lines) <= limit:
            return lines
        self.abbreviated.append((at, command))
        if script := re.match(r"EVAL <[A-Za-z -]+>", command):
            return wrap(script[0], self.column - 6, 13, lines=limit)
        locking = ("FOR UPDATE",) if " FOR UPDATE" in command else ()
        return (*wrap(f"{verb} …", self.column - 6, 13), *locking)

    def _caption(self, mark: Mark) -> list[tuple[str, str]]:
        """The lines of text below a marker, each with its CSS class."""
        width = self.column - 6
        lines = [(line, "code") for line in self._command(mark.command, mark.at)]
        if mark.fault == moves.CRASH:
            lines.insert(0, (CRASHES_BEFORE if mark.command else CRASHES, ""))
        elif mark.reply.startswith("(error) "):
            self.abbreviated.append((mark.at, f"→ {mark.reply}"))
            lines.append(("→ error", "code quiet"))
        elif mark.reply.startswith("(waits until "):
            self.abbreviated.append((mark.at, f"→ {mark.reply}"))
            lines.append(("→ (waits)", "code quiet"))
        elif mark.reply:
            lines += [(line, "code quiet") for line in wrap(f"→ {mark.reply}", width, 13, lines=4)]
        for note in mark.notes:
            raised = re.match("worker . raised ", note)
            if raised:
                self.abbreviated.append((mark.at, note))
            short = f"{raised[0]}an exception" if raised else note
            lines += [(line, "") for line in wrap(short, width, 12, em=SANS_EM)]
        return lines

    def _mark(self, mark: Mark, worker: str, y: float) -> int:
        """Draw one step of a worker. Return the number of lines of text below it."""
        x = self.x(mark.at)
        tooltip = element("title", escape(f"{mark.command} → {mark.reply}"))
        self.front.append(element("g", tooltip + _marker(mark, worker, x, y)))
        self.symbols |= {"crash"} if mark.fault == moves.CRASH else {mark.kind, mark.fault}
        lines = self._caption(mark)
        if mark.fencing_token:
            self.draw_text(f"token {mark.fencing_token}", x, y - 14, "number")
        self.lines(lines, x, y + 26)
        if mark.kind != lanes.WAKE and worker == self.trace.steps[mark.at - 1].move.worker:
            self.guide_gaps[mark.at] = (number(y), number(y + 17 + LINE_HEIGHT * len(lines)))
        return len(lines)

    def _overlap(self, span: Span, lane_y: dict[str, float]) -> None:
        """Frame the lanes of workers that are in the critical section together."""
        extent = self.x_range(span.start, span.end)
        if extent is None:
            return
        worker_ys = [lane_y[worker] for worker in span.workers]
        top, bottom = min(worker_ys) - 12, max(worker_ys) + 12
        self.back.append(self.rect(extent[0], top, extent[1] - extent[0], bottom - top, "clash"))
        if not self.show_overlap_labels:
            self.symbols.add("overlap")
            return
        label = f"{', '.join(span.workers[:-1])} and {span.workers[-1]} overlap"
        width = len(label) * 13 * SANS_EM + 22
        x = min(max(LABEL_WIDTH, sum(extent) / 2 - width / 2), self.width - MARGIN - width)
        self.warning_label(label, x, worker_ys[-1] - 49, width)

    # -- locks and values -------------------------------------------------------------------------

    def _lock(self, key: str, leases: list[Span]) -> None:
        y = self.y + 14
        self.lane_name(key, y)
        self.horizontal_line(lanes.START, None, y, "guide")
        for span in leases:
            self._lease(span, y)
        self.y = y + 32

    def _lease(self, span: Span, y: float) -> None:
        extent = self.bar(span, y, 12, plain=True)
        if extent is None:
            return
        self.symbols.add("lease")
        for label in (span.text, span.text.split(" · ")[0], span.workers):
            width = len(label) * MONO_EM * 13 + 8
            if label and width + 6 <= extent[1] - extent[0]:
                self.back.append(self.rect(extent[0] + 4, y - 8.5, width, 17, "ground", 3))
                self.draw_text(label, extent[0] + 8, y + 4.5, "code start")
                break
        if span.ending and self.in_row(span.end):
            self.draw_text(span.ending, extent[1], y + 26)

    def _value(self, key: str, writes: list[Write]) -> None:
        y = self.y + 10
        self.lane_name(key, y)
        self.horizontal_line(lanes.START, None, y, "guide")
        earlier = [write.after for write in writes if write.at < self.first]
        value = [self.story.initial_values[key], *earlier][-1]
        visible = [write for write in writes if self.in_row(write.at)]
        space = (self.x(visible[0].at) if visible else self.width) - LABEL_WIDTH - 14
        width = len(value or NONE) * MONO_EM * 13 + 8
        if width < space:  # otherwise, rely on the caption of the first write
            self.front.append(self.rect(LABEL_WIDTH + 4, y - 8, width, 16, "ground"))
            self.draw_text(value or NONE, LABEL_WIDTH + 8, y + 4.5, "code quiet start")
        self.y = y + 17 + LINE_HEIGHT * max((self._write(write, y) for write in visible), default=1)

    def _write(self, write: Write, y: float) -> int:
        """Draw a write. Return the number of lines of text below it."""
        x = self.x(write.at)
        self.symbols.add(write.kind)
        self.front.append(_shape(write.kind, write.worker, x, y))
        text_lines = [line for change in write.changes for line in wrap(change, self.column, 13)]
        self.lines([(line, "code") for line in text_lines], x, y + 21)
        if write.fencing_token:
            self.draw_text(write.fencing_token, x - 10, y - 6, "number end")
        return len(text_lines)


def _marker(mark: Mark, worker: str, x: float, y: float) -> str:
    """Return the SVG symbol for a step, with a broken arrow if a message was lost."""
    if mark.kind == lanes.WAKE:
        return ""
    if mark.fault == moves.CRASH:
        return path(f"M{number(x - 9)} {number(y - 9)}l18 18m0-18l-18 18", "crash")
    shape = _shape(mark.kind, worker, x, y)
    if mark.fault in (moves.LOST_REPLY, moves.LOST_REQUEST):
        arrow_x = number(x + 20)
        arrow = (
            f"M{arrow_x} {number(y - 22)}v14m0 6v10m-5-6l5 6l5-6"
            if mark.kind == lanes.UNSENT
            else f"M{arrow_x} {number(y + 10)}v-14m0-6v-10m-5 6l5-6l5 6"
        )
        shape += path(arrow, "arrow")
    return shape


def _shape(kind: str, worker: str, x: float, y: float) -> str:
    """The marker for a kind of command."""
    if kind == lanes.CONTROL:
        return path(f"M{number(x - 6)} {number(y - 6)}h12v12h-12z", f"full w{worker}")
    class_ = {lanes.WRITE: "full", lanes.UNSENT: "open wait"}.get(kind, "open")
    shape = element(
        "circle", cx=x, cy=y, r=5.5 if kind == lanes.READ else 8, class_=f"{class_} w{worker}"
    )
    if kind == lanes.REMOVED:
        shape += path(f"M{number(x - 4)} {number(y)}h8", f"line w{worker}")
    if kind == lanes.REFUSED:
        cross = f"M{number(x - 4)} {number(y - 4)}l8 8m0-8l-8 8"
        shape += path(cross, f"line w{worker}")
    return shape
