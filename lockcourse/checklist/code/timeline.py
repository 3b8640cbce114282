"""The recorded runs without and with a pattern.

Regenerate them with `python -m tests.lockcourse.checklist.patterns.timelines [PATTERN ...]`.
"""

import json
from typing import TypedDict

from lockcourse.checklist.code.folders import read
from lockcourse.checklist.code.texts import load_text


class Run(TypedDict):
    #: Each step is [worker, kind, text, reply]. The worker is empty when time passes.
    steps: list[list[str]]
    outcome: str


class Timeline(TypedDict):
    variant: str
    databases: list[str]
    before: Run
    after: Run


def load_timeline(pattern: str, database: str = "", variant: str = "") -> Timeline | None:
    text = load_text(pattern)
    timelines: list[Timeline] = json.loads(read(pattern, "timeline.json"))
    for timeline in timelines:
        fits = not text.databases or database in timeline["databases"]
        if fits and timeline["variant"] == (variant or text.losers[-1].variant):
            return timeline
    return None
