"""Turn a chapter and its outline into slides with speaker notes.

An outline is Markdown that calls the macros in `templates/macros.jinja`:

    === race
    ## The checkout <!-- For now, the shop -->
    {{ python("buy") }}
    Note: What the trainer says and does.

A line with `===` starts the slides of an activity in `agendas.toml`. The slides below `=== chapter`
belong to no activity, and appear only in the chapter's own deck.

Each heading starts a slide. Its comment quotes the start of a paragraph in the notebook. The prose
from there to the notebook's next heading is added to the notes, collapsed.
"""

import re
from collections.abc import Iterator
from itertools import takewhile
from typing import NamedTuple

from lockcourse.publish.kit.chapter import Chapter

CHAPTER_ONLY = "chapter"
_SECTION = re.compile(r"(?ms)^=== (\S+)$(.*?)(?=^=== |\Z)")
_SLIDE = re.compile(r"(?ms)^## ([^\n]+?)(?: <!-- ([^\n]+) -->)?$(.*?)(?=^## |\Z)")


class Slide(NamedTuple):
    """The parts of a slide, as Markdown."""

    title: str
    body: str
    notes: str


def sections(chapter: Chapter, outline: str) -> list[tuple[str, list[Slide]]]:
    """Split an outline whose macros have been expanded into (activity ID, slides)."""
    return [(name, list(slides(chapter, text))) for name, text in _SECTION.findall(outline)]


def slides(chapter: Chapter, outline: str) -> Iterator[Slide]:
    """Split one section of an outline into slides."""
    for title, quote, content in _SLIDE.findall(outline):
        body, *notes = content.split("\nNote:")
        if quote:
            summary = f"<details><summary>From notebook {chapter.number}</summary>"
            notes += [summary, *_prose(chapter, quote), "</details>"]
        yield Slide(title, body, "\n\n".join(note.strip() for note in notes))


def _prose(chapter: Chapter, quote: str) -> Iterator[str]:
    first, *rest = chapter.paragraphs[chapter.position(quote) :]
    if not first.startswith("#"):
        yield first
    yield from takewhile(lambda text: not text.startswith("#"), rest)
