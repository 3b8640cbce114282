"""A compact timeline for the stepper: the most recent steps in a single row."""

from __future__ import annotations

from locklab.drawing.sheet import Picture
from locklab.drawing.story import Mark, Story
from locklab.drawing.svg import wrap
from locklab.drawing.timeline import Timeline
from locklab.drawing.vocabulary import CRASHES, LABEL_WIDTH, MARGIN, MONO_EM
from locklab.engine.model import schedule as moves
from locklab.engine.model.trace import Trace

#: Columns are laid out for at least STEPS_MIN steps, so that they do not move at every click.
STEPS_MIN, STEPS_MAX = 8, 12
_STEPS_MIN_ALONE = 5  # a single worker takes fewer steps, so its captions can be wider
_WIDTH, _LANES = 1080, 4
_FONT_SIZE, _CAPTION_GAP = 13, 3
_LOCK_KEYS = "*lock*"


def strip(trace: Trace) -> Picture:
    sheet = _Strip(Story(trace, _LOCK_KEYS))
    sheet.row(max(1, sheet.step_count - STEPS_MAX + 1), max(1, sheet.step_count))
    sheet.legend()
    return sheet.picture(theme="live")


class _Strip(Timeline):
    """Omits what the stepper shows elsewhere: next commands, notes and the verdict."""

    above, below = 16, 14  # the padding of each lane, in pixels
    show_overlap_labels = False

    def __init__(self, story: Story) -> None:
        super().__init__(story, _WIDTH)
        self.has_next_column, self.width, self.y = False, _WIDTH, 4
        steps_min = STEPS_MIN if len(self.worker_names) > 1 else _STEPS_MIN_ALONE
        self.column = (_WIDTH - LABEL_WIDTH - MARGIN) // min(
            STEPS_MAX, max(steps_min, self.step_count)
        )
        # Values are also in the "Stored data" pane, so their lanes are the first to be dropped.
        value_lanes = max(0, _LANES - len(self.worker_names) - len(story.leases))
        written_first = sorted(story.writes.items(), key=lambda lane: not lane[1])
        story.writes = dict(written_first[:value_lanes])
        if any(mark.fencing_token for marks in story.marks.values() for mark in marks):
            self.above += 10  # room for fencing tokens

    def _caption(self, mark: Mark) -> list[tuple[str, str]]:
        if mark.fault == moves.CRASH:
            return [(CRASHES, "")]
        lines = [
            (line, "code")
            for line in wrap(mark.command, self.column - _CAPTION_GAP, _FONT_SIZE, lines=2)
        ]
        if len(lines) > 1 and len(self.worker_names) > 2:
            lines = [(self._truncate(mark.command), "code")]
        if mark.reply:
            lines.append((self._truncate(f"→ {mark.reply}"), "code quiet"))
        return lines

    def _truncate(self, text: str) -> str:
        length = int((self.column - _CAPTION_GAP) / (_FONT_SIZE * MONO_EM))
        return text if len(text) <= length else text[: length - 1].rstrip() + "…"
