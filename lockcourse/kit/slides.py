"""Turn a chapter and its outline into slides with speaker notes.

An outline is Markdown that calls the macros in `templates/macros.jinja`:

    ## The checkout <!-- For now, the shop -->
    {{ python("buy") }}
    Note: Advice for the trainer.

Each heading starts a slide. Its comment quotes the start of a paragraph in the notebook. The prose
from there to the next quoted paragraph is added to the notes. A slide with neither a quotation nor
a note repeats the prose of the slide before it. Listings in the notes are collapsed.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from lockcourse.kit.chapter import FENCE, Chapter

_SLIDE = re.compile(r"(?ms)^## ([^\n]+?)(?: <!-- ([^\n]+) -->)?$(.*?)(?=^## |\Z)")
_COLLAPSED = "<details><summary>Code</summary>\n\n\\g<0>\n\n</details>\n"


class Slide(NamedTuple):
    """The parts of a slide, as Markdown."""

    title: str
    body: str
    notes: str


def slides(chapter: Chapter, outline: str) -> Iterator[Slide]:
    """Split an outline whose macros have been expanded."""
    parts = _SLIDE.findall(outline)
    starts = {quote: chapter.position(quote) for _, quote, _ in parts if quote}
    prose: list[str] = []
    for title, quote, content in parts:
        body, *notes = content.split("\nNote:")
        if quote:
            end = min((start for start in starts.values() if start > starts[quote]), default=None)
            prose = [text for text in chapter.paragraphs[starts[quote] : end] if text[0] != "#"]
        if quote or not notes:
            notes += prose
        yield Slide(title, body, FENCE.sub(_COLLAPSED, "\n\n".join(notes)))
