"""The recorded runs without and with a pattern.

Regenerate them with `python -m tests.lockcourse.checklist.patterns.timelines [PATTERN ...]`.
"""

from typing import TypedDict


class Run(TypedDict):
    #: Each step is [worker, kind, text, reply]. The worker is empty when time passes.
    steps: list[list[str]]
    outcome: str


class Timeline(TypedDict):
    variant: str
    databases: list[str]
    before: Run
    after: Run
