"""Arrange the outlines' slides into one deck per agenda, and one per chapter."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from lockcourse.publish.kit.agendas import Activity, Agenda
from lockcourse.publish.kit.slides import Slide
from lockcourse.workbook.files import WorkbookError


class Part(NamedTuple):
    """Consecutive slides. `first` counts from 1, and a chapter's deck has no `activity`."""

    activity: Activity | None
    first: int
    slides: Sequence[Slide]

    @property
    def last(self) -> int:
        return self.first + len(self.slides) - 1


def agenda_deck(agenda: Agenda, slides_of: Mapping[str, Sequence[Slide]]) -> list[Part]:
    """Look up the slides of each activity by its ID."""
    parts: list[Part] = []
    for activity in agenda.activities:
        if not slides_of.get(activity.id):
            raise WorkbookError(
                f"the activity {activity.id!r} in lockcourse/publish/kit/agendas.toml has no "
                "slides. Add them to a file in lockcourse/publish/kit/outlines, below "
                f"`=== {activity.id}`."
            )
        first = parts[-1].last + 1 if parts else 1
        parts.append(Part(activity, first, slides_of[activity.id]))
    return parts


def chapter_deck(sections: Sequence[tuple[str, Sequence[Slide]]]) -> list[Part]:
    """Keep all slides of an outline in their order, without time marks."""
    return [Part(None, 1, [slide for _, slides in sections for slide in slides])]
