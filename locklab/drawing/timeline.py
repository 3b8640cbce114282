"""Draw a trace as a timeline, with one lane per worker, lock and value.

Each step is as wide as its text needs, and the clock is shown where it advances. The symbols are
in `vocabulary.LEGEND`. `timeline.js` must produce the same SVG, character for character.
"""

import re
from typing import NamedTuple

from locklab.drawing import story as lanes
from locklab.drawing.columns import Phrase, fit_columns, wrap_phrases
from locklab.drawing.damage import Damage, chosen_damage, find_damage
from locklab.drawing.labels import Label, shorten_tokens
from locklab.drawing.sheet import Picture, Sheet
from locklab.drawing.story import Mark, Span, Story, Write
from locklab.drawing.svg import element, escape, number
from locklab.drawing.vocabulary import (
    COMMAND_LINES,
    CREATED,
    LABEL_WIDTH,
    LEGEND,
    LINE_HEIGHT,
    LOCK_KEYS,
    MARGIN,
    MONO_EM,
    NEXT,
    NONE,
    PAGE_WIDTH,
    PAUSE,
    SANS_EM,
    SERVER_STEPS,
    TIMED,
    VALUE_LANES_MAX,
    VIOLATED,
    WIDTH_MIN,
    WRITE_LABEL_MAX,
)
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Ended
from locklab.engine.model.formatting import duration
from locklab.engine.model.redaction import without_secrets
from locklab.engine.model.secret_values import without_known_secrets
from locklab.engine.model.store import without_database
from locklab.engine.model.trace import Trace


class Headline(NamedTuple):
    """A verdict: the words on its badge, the sentence beside it, and its colour in `THEMES`."""

    label: str
    sentence: str
    colour: str

    def __str__(self) -> str:
        return f"{self.label}: {self.sentence}"


def timeline(
    trace: Trace,
    *,
    caption: str | None = None,
    lock: str = LOCK_KEYS,
    theme: str = "card",
    foot: tuple[str, ...] = (),
    width: int = PAGE_WIDTH,
    damage: int | tuple[int, str] | None = None,
    notes: tuple[str, ...] = (),
    headline: Headline | None = None,
) -> Picture:
    """Draw a trace.

    Args:
        caption: a heading inside the picture.
        lock: a pattern for the keys that are locks; all other keys are values.
        theme: "card" has an opaque, light background; "live" inherits the page's colours.
        foot: lines of code to print below the timeline.
        width: the maximum width. 360 is legible on a phone.
        damage: the number of the step to mark as doing the damage, optionally with a label, as in
            `(7, "credits it again")`, or 0 for no mark. By default, a step is marked if the trace
            violates an invariant and shows which step is to blame. Without a violation, a step
            that was rejected or had to wait is marked.
        notes: paragraphs to print below the verdict.
        headline: a verdict to start with, instead of the one below the lanes. The caption then
            follows it as plain text.
    """
    story = Story(trace, lock)
    sheet = Timeline(story, width)
    if damage is not None:
        sheet.damage = chosen_damage(story, damage)
    sheet.fit_to_text(width)
    if headline:
        sheet.lead_with(headline, caption, theme)
    elif caption:
        sheet.paragraph(caption, "head", 15)
    for first in range(1, sheet.steps + 1, sheet.per_row):
        if first > 1:
            sheet.separator()
        sheet.row(first, min(sheet.steps, first + sheet.per_row - 1))
    sheet.legend()
    if trace.broken is not None and not headline:
        sheet.verdict(f"{trace.broken}.")
    if sheet.damage and sheet.damage.reason:
        sheet.paragraph(str(sheet.damage), "reason", 13)
    for note in notes:
        sheet.paragraph(note, "reason", 13)
    for line in foot:
        sheet.paragraph(line, "code", 13)
    return sheet.picture(theme, notes)


def outcome(trace: Trace) -> str:
    """How a trace ends, in a few words."""
    if trace.broken is not None:
        return f"invariant violated: {trace.broken}"
    if trace.about_to:
        return trace.about_to
    return "no violation in this schedule" if trace.rule else "all workers have finished"


class Timeline(Sheet):
    """Draws the lanes of a `Story`. The CSS classes are described in styles.py.

    Attributes:
        symbols: the keys of `LEGEND` that have been drawn.
        abbreviated: step number and full text of the commands that are shortened in this row.
        guide_gaps: for each step, the y range in which its caption interrupts the grid line.
        damage: the decisive step, if any.
        columns: the width of each step. If it is empty, all steps have the width `column`.
        lead: the paragraphs of `lead_with`, with which the text alternative starts too.
    """

    #: Space above and below a worker's line, excluding text.
    above, below = 20, 16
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
        self.redact = without_secrets if self.trace.is_redacted else without_known_secrets
        self.damage: Damage | None = find_damage(story)
        self.columns: list[int] = []
        self.lead: list[str] = []

    # -- layout -----------------------------------------------------------------------------------

    def fit_to_text(self, width: int) -> None:
        """Give each step the width that its text needs, in as few rows as possible."""
        texts = [self._column_text(at) for at in range(1, self.steps + 1)]
        rows = fit_columns(texts, width - LABEL_WIDTH - MARGIN)
        self.per_row, self.columns = len(rows[0]), [column for row in rows for column in row]
        self.width = max(min(WIDTH_MIN, width), LABEL_WIDTH + max(map(sum, rows)) + MARGIN)

    def _column_text(self, at: int) -> list[Phrase]:
        if at > self.step_count:
            return [phrase for label in self.story.next_labels.values() for phrase in label]
        step = self.trace.steps[at - 1]
        phrases = [(SERVER_STEPS.get(step.move.kind, ""), "")]
        if step.move.kind == moves.TIME and (time := duration(step.at_ms)).count(" ") > 1:
            phrases.append((time.replace(" ", "\u00a0"), ""))  # "2 days 3 h" stays on one line.
        for marks in self.story.marks.values():
            for mark in (mark for mark in marks if mark.at == at):
                phrases += [*mark.label, *self._result(mark)]
        return phrases

    def column_width(self, at: int) -> int:
        return self.columns[at - 1] if self.columns else self.column

    def x(self, at: float) -> float:
        step = min(int(at + 0.5), self.last)
        left = LABEL_WIDTH + sum(map(self.column_width, range(self.first, step)))
        return left + (at - step + 0.5) * self.column_width(step)

    # -- rows -------------------------------------------------------------------------------------

    def row(self, first: int, last: int) -> None:
        """Draw all lanes for the steps from `first` to `last`."""
        self.first, self.last = first, last
        top = self.y
        has_overlap = any(self.x_range(span.start, span.end) for span in self.story.overlaps)
        self.label_height = 28 * (has_overlap and self.show_overlap_labels)
        self._header()
        lane_y = {worker: self._worker(worker) for worker in self.worker_names}
        for span in self.story.overlaps:
            self._overlap(span, lane_y)
        for key, leases in self.story.leases.items():
            self._lock(key, leases)
        keys = list({**self.story.row_locks, **self.story.writes})
        for key in keys[:VALUE_LANES_MAX]:
            self._value(key)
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
            self.under.append(self.path(guide, "time" if is_time else "guide"))
        self.y += 8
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
            self.paragraph(self.redact(command), "code", 13, indent)
            self.y -= 4
        self.y += 8 * bool(self.abbreviated)
        self.abbreviated = []

    def separator(self) -> None:
        self.under.append(self.path(f"M0 {number(self.y)}H{self.width}", "guide"))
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
                self.front.append(self.path(f"M{x + 11} {number(self.y + 6)}{data}", classes))
            self.draw_text(label, x + 27, self.y + 10, "legend quiet start")
            x += width
        self.y += 24 * (x > MARGIN)

    def verdict(self, violation: str) -> None:
        self.y += 3
        self._headline(Headline(VIOLATED, violation, "damage"))

    def lead_with(self, headline: Headline, remark: str | None, theme: str) -> None:
        """Draw a verdict above the lanes. Its class gives it the `theme`'s colour."""
        self.lead = [self.redact(str(part)) for part in (headline, remark) if part]
        self._headline(headline)
        if remark:
            self.paragraph(remark, "label", 13)
        self.y += 4
        self.separator()

    def _headline(self, headline: Headline) -> None:
        """Draw a badge, with its sentence beside it if that fits on one line, or else below it."""
        label, sentence, colour = headline
        width = 172
        self.front.append(self.rect(MARGIN, self.y - 3, width, 25, colour, 4))
        self.draw_text(label, MARGIN + width / 2, self.y + 15, "head said")
        indent = MARGIN + width + 10
        if len(sentence) * 15 * SANS_EM < self.width - MARGIN - indent:
            self.paragraph(sentence, "strong", 15, indent)
        else:
            self.y += 24
            self.paragraph(sentence, "strong", 15)

    def picture(self, theme: str, notes: tuple[str, ...] = ()) -> Picture:
        schedule = f"schedule {self.trace.schedule}" if self.step_count else "an empty schedule"
        alt = f"timeline of {schedule}: {outcome(self.trace)}"
        if self.lead:
            alt = "\n".join([*self.lead, f"Timeline of {schedule}."])
        spoken = [step.spoken for step in self.trace.steps]
        if self.damage:
            spoken[self.damage.at - 1] += f" (this step {self.damage.label})"
        description = "\n".join(["; ".join(spoken) + ".", *notes])
        return Picture(self.svg(alt, description, theme), alt)

    def _is_damage(self, at: int) -> bool:
        return self.damage is not None and self.damage.at == at

    @property
    def _damage_class(self) -> str:
        return "alarm" if self.damage and self.damage.stopped else "damage"

    def _header(self) -> None:
        """Step numbers, the schedule and the clock."""
        start_ms = self.trace.steps[self.first - 2].at_ms if self.first > 1 else 0
        self.draw_text("step", LABEL_WIDTH - 8, self.y + 17, "quiet end")
        largest_unit = " ".join(duration(start_ms).split()[:2])  # The margin has room for one.
        self.draw_text(largest_unit, LABEL_WIDTH - 8, self.y + 35, "quiet end")
        for step in self.trace.steps[self.first - 1 : self.last]:
            x = self.x(step.number)
            # The CSS class "said" draws text in inverse colours.
            inverse = " said" * self._is_damage(step.number)
            if inverse:
                width = 30 + 13 * len(str(step.move))
                self.front.append(self.rect(x - 24, self.y - 2, width, 25, self._damage_class, 5))
            self.draw_text(step.number, x - 4, self.y + 17, f"step code end{inverse}")
            self.draw_text(step.move, x, self.y + 17, f"move start{inverse}")
            if step.move.kind == moves.TIME:
                self.symbols.add("time")
                self.draw_text(duration(step.at_ms), x, self.y + 35, "quiet")
            elif step.move.kind in SERVER_STEPS:
                self.draw_text(SERVER_STEPS[step.move.kind], x, self.y + 35)
        if self.has_next_column and self.last == self.steps:
            self.draw_text(NEXT, self.x(self.last), self.y + 16, "quiet")
        self.y += 44

    # -- workers ----------------------------------------------------------------------------------

    def _worker(self, worker: str) -> float:
        """Draw a worker's lane and return the y coordinate of its line."""
        y = self.y + self.above
        badge = self.circle(LABEL_WIDTH - 28, y, 12, f"line w{worker}")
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
            text_lines = self._wrap_label(self.story.next_labels[worker], str(pending), self.last)
            quiet = [(line, f"{class_} quiet") for line, class_ in text_lines]
            self.lines(quiet, self.x(self.last), y + 26)
            heights.append(len(text_lines))
        self.y = y + self.below + LINE_HEIGHT * max(heights, default=0)
        if self.damage and self.in_row(self.damage.at):
            self._frame_damage(self.damage, worker, y)
        self.y += self.label_height or 4
        return y

    def _frame_damage(self, damage: Damage, worker: str, y: float) -> None:
        """If the step is this worker's, frame it and put the label below the lane's captions."""
        if worker != (self.trace.steps[damage.at - 1].move.worker or self.worker_names[-1]):
            return
        x, column, bottom = self.x(damage.at), self.column_width(damage.at), self.y + 3
        frame = "frame alarm" if damage.stopped else "frame"
        self.back.append(self.rect(x - column / 2, y - 14, column, bottom - y + 16, frame, 5))
        width = max(column + 2, int(len(damage.label) * 13 * SANS_EM) + 22)
        left = max(MARGIN, min(x - width / 2, self.width - MARGIN + 1 - width))
        self.warning_label(damage.label, left, bottom, width, self._damage_class)
        self.y += 24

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
            self.front.append(self.path(stop, f"line w{worker}"))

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
            label = duration(steps[span.end - 1].at_ms - steps[span.start - 1].at_ms)
        if right - left >= 50:
            self.draw_text(label, (left + right) / 2, y + 4)

    def _result(self, mark: Mark) -> list[Phrase]:
        """The text of a step's reply and notes. `_caption` lists long messages below the lanes."""
        phrases = [(f"→ {mark.result}", "result")] if mark.result else []
        notes = ["raises an error" if note == mark.exception else note for note in mark.notes]
        return phrases + [(note, "small quiet") for note in notes]

    def _wrap(self, phrases: list[Phrase], column: int, lines: int) -> list[Phrase]:
        return wrap_phrases([(self.redact(text), css) for text, css in phrases], column, lines)

    def _wrap_label(self, label: Label, command: str, at: int) -> list[Phrase]:
        """Wrap a label to fit its column, or abbreviate it and list the command below the lanes."""
        lines = self._wrap(list(label), self.column_width(at), COMMAND_LINES + 1)
        if len(lines) <= COMMAND_LINES:
            return lines
        self.abbreviated.append((at, command))
        return [*lines[:2], ("…", "code")]

    def _caption(self, mark: Mark) -> list[tuple[str, str]]:
        """The lines of text below a marker, each with its CSS class."""
        lines = self._wrap_label(mark.label, mark.command, mark.at)
        is_drawn = any(wait.start == mark.at for wait in self._drawn_waits())
        if mark.reply.startswith("(error) ") or (
            mark.reply.startswith("(waits until ") and not is_drawn
        ):
            self.abbreviated.append((mark.at, f"→ {mark.reply}"))
        elif mark.exception:
            self.abbreviated.append((mark.at, mark.exception))
        return lines + self._wrap(self._result(mark), self.column_width(mark.at), 6)

    def _drawn_waits(self) -> list[Span]:
        keys = list(self.story.row_locks)[:VALUE_LANES_MAX]
        return [wait for key in keys for wait in self.story.lock_waits.get(key, [])]

    def _mark(self, mark: Mark, worker: str, y: float) -> int:
        """Draw one step of a worker. Return the number of lines of text below it."""
        x = self.x(mark.at)
        tooltip = element("title", escape(self.redact(f"{mark.command} → {mark.reply}")))
        first_element = len(self.front)
        self.front.append(_marker(self, mark, worker, x, y))
        self.symbols |= {"crash"} if mark.fault == moves.CRASH else {mark.kind, mark.fault}
        lines = self._caption(mark)
        if mark.fencing_token:
            self.draw_text(f"token {mark.fencing_token}", x, y - 14, "number")
        self.lines(lines, x, y + 26)
        self.front[first_element:] = [element("g", tooltip + "".join(self.front[first_element:]))]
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

    def _short_name(self, key: str) -> str:
        """Leave out the database, unless the same Redis key is drawn for several of them."""
        name = without_database(key)
        keys = (*self.story.leases, *self.story.writes)
        if sum(without_database(other) == name for other in keys) > 1:
            return key
        return re.sub(r"^db\.(?=\S+ )", "", name)  # "db.customers 1" is a row

    def _lock(self, key: str, leases: list[Span]) -> None:
        y = self.y + 14
        self.lane_name(self._short_name(key), y)
        self.horizontal_line(lanes.START, None, y, "guide")
        for span in leases:
            self._lease(span, y)
        self.y = y + 32

    def _lease(self, span: Span, y: float) -> None:
        extent = self.bar(span, y, 12, plain=True)
        if extent is None:
            return
        self.symbols.add("lease")
        parts = span.text.split(" · ")
        self._bar_label((span.text, " · ".join(parts[:2]), parts[0], span.workers), *extent, y)
        if span.ending and self.in_row(span.end):
            self.draw_text(span.ending, extent[1], y + 26)

    def _bar_label(self, labels: tuple[str, ...], left: float, right: float, y: float) -> None:
        """Write the first of the labels that fits into a bar."""
        for label in labels:
            width = len(label) * SANS_EM * 12 + 8
            if label and width + 6 <= right - left:
                self.draw_text(label, left + 8, y + 4.5, "bar start")
                return

    def _row_locks(self, key: str, y: float) -> float:
        """Draw a database lock's holders, with the waits inside their bars. Return the first x."""
        waits = self.story.lock_waits.get(key, [])
        first_x: float = self.width
        for span in self.story.row_locks.get(key, []):
            if extent := self.bar(span, y, 12, plain=True):
                self.symbols.add("row lock")
                starts = [box[0] for wait in waits if (box := self.x_range(wait.start, wait.end))]
                right = min([extent[1], *(x for x in starts if x >= extent[0])])
                labels = (f"locked by {span.workers}", span.workers)
                self._bar_label(labels, extent[0] + 6, right, y)
                first_x = min(first_x, extent[0])
        for wait in waits:
            end = None if wait.end is None else wait.end - 0.15
            if extent := self.x_range(wait.start, end):
                left, right = extent
                class_ = f"stall wait w{wait.workers}"
                self.front.append(self.rect(left, y - 8, right - left, 16, class_, 8))
                if right - left >= 50:
                    self.draw_text(f"{wait.workers} waits", (left + right) / 2, y + 4)
        return first_x

    def _value(self, key: str) -> None:
        """Draw the lane of a key or row: its writes and, for a row, its lock."""
        padding = 5 * (key in self.story.row_locks)
        y = self.y + 10 + padding
        self.lane_name(self._short_name(key), y)
        self.horizontal_line(lanes.START, None, y, "guide")
        first_x = self._row_locks(key, y)
        if key not in self.story.writes:
            self.y = y + 28
            return
        writes = self.story.writes[key]
        earlier = [write.after for write in writes if write.at < self.first]
        value = [self.story.initial_values[key], *earlier][-1]
        visible = [write for write in writes if self.in_row(write.at)]
        space = min([first_x, *(self.x(write.at) for write in visible)]) - LABEL_WIDTH - 14
        width = len(value or NONE) * MONO_EM * 13 + 8
        if width < space:  # otherwise, rely on the caption of the first write
            self.front.append(self.rect(LABEL_WIDTH + 4, y - 8, width, 16, "ground"))
            self.draw_text(value or NONE, LABEL_WIDTH + 8, y + 4.5, "code quiet start")
        heights = [self._write(write, visible, y, padding) for write in visible]
        self.y = y + 17 + padding + LINE_HEIGHT * max(heights, default=1)

    def _write(self, write: Write, lane: list[Write], y: float, padding: int) -> int:
        """Draw a write. Return the number of lines of text below it."""
        x = self.x(write.at)
        self.symbols.add(write.kind)
        self.front.append(_shape(self, write.kind, write.worker, x, y))
        # The text may extend into the neighbouring columns, up to halfway to the next write.
        gaps = [abs(self.x(other.at) - x) for other in lane if other.at != write.at]
        room = min(WRITE_LABEL_MAX, 2 * (x - LABEL_WIDTH), 2 * (self.width - x), *gaps)
        changes = ", ".join(write.changes).replace(f"{CREATED}, ", f"{CREATED} ")
        text_lines = self._wrap([(shorten_tokens(changes), "code small")], int(room), 6)
        self.lines(text_lines, x, y + 21 + padding)
        if write.fencing_token:
            self.draw_text(write.fencing_token, x - 10, y - 6, "number end")
        return len(text_lines)


def _marker(sheet: Sheet, mark: Mark, worker: str, x: float, y: float) -> str:
    """Return the SVG symbol for a step, with a broken arrow if a message was lost."""
    if mark.kind == lanes.WAKE:
        return ""
    if mark.fault == moves.CRASH:
        return sheet.path(f"M{number(x - 9)} {number(y - 9)}l18 18m0-18l-18 18", "crash")
    shape = _shape(sheet, mark.kind, worker, x, y)
    if mark.fault in (moves.LOST_REPLY, moves.LOST_REQUEST):
        arrow_x = number(x + 20)
        arrow = (
            f"M{arrow_x} {number(y - 22)}v14m0 6v10m-5-6l5 6l5-6"
            if mark.kind == lanes.UNSENT
            else f"M{arrow_x} {number(y + 10)}v-14m0-6v-10m-5 6l5-6l5 6"
        )
        shape += sheet.path(arrow, "arrow")
    return shape


def _shape(sheet: Sheet, kind: str, worker: str, x: float, y: float) -> str:
    """The marker for a kind of command."""
    if kind == lanes.CONTROL:
        return sheet.path(f"M{number(x - 6)} {number(y - 6)}h12v12h-12z", f"full w{worker}")
    class_ = {lanes.WRITE: "full", lanes.UNSENT: "open wait"}.get(kind, "open")
    shape = sheet.circle(x, y, 5.5 if kind == lanes.READ else 8, f"{class_} w{worker}")
    if kind == lanes.REMOVED:
        shape += sheet.path(f"M{number(x - 4)} {number(y)}h8", f"line w{worker}")
    if kind == lanes.REFUSED:
        cross = f"M{number(x - 4)} {number(y - 4)}l8 8m0-8l-8 8"
        shape += sheet.path(cross, f"line w{worker}")
    return shape
