"""What the checklist shows for some answers, or for a pattern."""

import json

from lockcourse.checklist.code.folders import read
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.code.timeline import Timeline
from lockcourse.checklist.migration import migrate
from lockcourse.checklist.model import recommend
from lockcourse.checklist.model.schema import Answers
from lockcourse.checklist.view.result import View, assemble
from lockcourse.checklist.view.text import details_text, first_screen_text


def result_view(answers: Answers) -> View:
    """The result for answers of any model."""
    return assemble(recommend(migrate(answers).answers), answers)


def result_text(view: View) -> str:
    """The first screen and the details."""
    return f"{first_screen_text(view)}\n\n{details_text(view)}".rstrip()


def load_timeline(pattern: str, database: str = "", variant: str = "") -> Timeline | None:
    text = load_text(pattern)
    timelines: list[Timeline] = json.loads(read(pattern, "timeline.json"))
    for timeline in timelines:
        fits = not text.databases or database in timeline["databases"]
        if fits and timeline["variant"] == (variant or text.losers[-1].variant):
            return timeline
    return None
