"""The recorded before-and-after timelines that the page shows."""

import json

from lockcourse.checklist.code.folders import pattern_ids, read
from lockcourse.checklist.code.timeline import Timeline


def stories() -> dict[str, list[Timeline]]:
    """The timelines of each pattern, for all its variants and databases."""
    return {pattern: json.loads(read(pattern, "timeline.json")) for pattern in pattern_ids()}
