"""A compact timeline for the stepper: the most recent steps in a single row."""

from dataclasses import replace

from locklab.drawing.columns import Phrase, fit_last_columns
from locklab.drawing.sheet import Picture
from locklab.drawing.story import Mark, Story
from locklab.drawing.timeline import Timeline
from locklab.drawing.vocabulary import LABEL_WIDTH

STEPS_MAX = 12
_WIDTH, _LANES = 1080, 4
_RIGHT_MARGIN = 36  # the label of a write may be wider than the last column
_SCALE_MIN = 0.82  # below this, the captions are hard to read


def strip_of(story: Story) -> Picture:
    """Draw a story, and drop from it the lanes that do not fit."""
    sheet = _Strip(story)
    sheet.latest_row()
    sheet.legend()
    return sheet.picture(theme="live")


class _Strip(Timeline):
    """Omits what the stepper shows elsewhere: next commands, notes and the verdict."""

    above, below = 16, 14  # the padding of each lane, in pixels
    show_overlap_labels = False

    def __init__(self, story: Story) -> None:
        super().__init__(story, _WIDTH)
        self.has_next_column, self.width, self.y = False, _WIDTH, 4
        self.steps = max(1, self.step_count)
        # Values are also in the "Stored data" pane, so their lanes are the first to be dropped.
        value_lanes = max(0, _LANES - len(self.worker_names) - len(story.leases))
        written_first = sorted(story.writes.items(), key=lambda lane: not lane[1])
        story.writes = dict(written_first[:value_lanes])
        if any(mark.fencing_token for marks in story.marks.values() for mark in marks):
            self.above += 10  # room for fencing tokens

    def latest_row(self) -> None:
        """Draw as many of the latest steps as fit into one row with their full captions."""
        latest = range(1, self.step_count + 1)[-STEPS_MAX:]
        texts = [self._column_text(at) for at in latest] or [[]]
        widths = fit_last_columns(texts, _WIDTH - LABEL_WIDTH - _RIGHT_MARGIN)
        omitted = self.steps - len(widths)
        self.columns = [0] * omitted + widths
        self.row(omitted + 1, self.steps)

    def svg(self, title: str, description: str, theme: str) -> str:
        """Set a minimum height, because stepper.css would shrink a tall timeline too far."""
        style = f"height:auto;min-height:{round(self.y * _SCALE_MIN)}px"
        return super().svg(title, description, theme).replace("height:auto", style, 1)

    def _result(self, mark: Mark) -> list[Phrase]:
        return super()._result(replace(mark, notes=()))
