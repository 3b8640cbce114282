"""Fit the columns of a timeline to their text. timeline.js has a port of this module."""

import re

from locklab.drawing.svg import wrap
from locklab.drawing.vocabulary import (
    COLUMN_GAP,
    COLUMN_NARROWEST,
    COLUMN_PADDING,
    EXPRESSION,
    MONO_EM,
    PHRASE_MAX,
    SANS_EM,
    WORD_MAX,
)

Phrase = tuple[str, str]  #: text that starts on a new line, and its CSS class
_LINES_WANTED = 4  # a long phrase widens its column rather than take more lines than this


def fit_columns(texts: list[list[Phrase]], available: int) -> list[list[int]]:
    """Return the column widths of each row, given the text in each column.

    Rows have equal numbers of columns, and there are as few rows as the narrowest widths allow.
    """
    limits = [_width_limits(phrases) for phrases in texts]
    for row_count in range(1, len(limits) + 1):
        per_row = -(-len(limits) // row_count)
        rows = [limits[first : first + per_row] for first in range(0, len(limits), per_row)]
        if all(sum(least for least, _ in row) <= available for row in rows):
            break
    return [_share(row, available) for row in rows]


def fit_last_columns(texts: list[list[Phrase]], available: int) -> list[int]:
    """Return the widths of as many of the last columns as fit into one row.

    Only the notebook's stepper needs this, so timeline.js has no port of it.
    """
    limits = [_width_limits(phrases) for phrases in texts]
    while len(limits) > 1 and sum(least for least, _ in limits) > available:
        del limits[0]
    return _share(limits, available)


def wrap_phrases(phrases: list[Phrase], column: int, lines: int) -> list[Phrase]:
    """Wrap each phrase to at most `lines` lines of a column."""
    wrapped = []
    for text, class_ in phrases:
        size, em = _font(class_)
        for line in wrap(text, column - COLUMN_GAP, size, lines=lines, em=em):
            wrapped.append((line, class_))
    return wrapped


def _width_limits(phrases: list[Phrase]) -> tuple[int, int]:
    """Return the narrowest width at which the text is legible, and the width that suits it best."""
    least = best = COLUMN_NARROWEST
    for text, class_ in phrases:
        size, em = _font(class_)
        longest_word = max(map(len, re.split("(?<=[:/_])| ", text)))
        needed = max(min(longest_word, WORD_MAX), min(len(text) // _LINES_WANTED, PHRASE_MAX))
        if re.match(EXPRESSION, text):
            needed = len(text)
        elif "code" not in class_:
            needed = max(needed, min(_two_line_length(text), WORD_MAX))
        least = max(least, int(needed * em * size) + 1 + COLUMN_GAP)
        wanted = max(needed, min(len(text), WORD_MAX if "small" in class_ else PHRASE_MAX))
        best = max(best, int(wanted * em * size) + 1 + COLUMN_GAP)
    return least, best


def _two_line_length(text: str) -> int:
    """The length of the longer line, if the text is broken at the space nearest its middle."""
    spaces = (index for index, character in enumerate(text) if character == " ")
    return min((max(index, len(text) - index - 1) for index in spaces), default=0)


def _share(limits: list[tuple[int, int]], available: int) -> list[int]:
    """Share a row's spare width among its columns, in proportion to how much more they want."""
    spare = max(0, available - sum(least for least, _ in limits))
    wanted = sum(best - least for least, best in limits)
    if wanted > spare:
        return [least + (best - least) * spare // wanted for least, best in limits]
    padding = min(COLUMN_PADDING, (spare - wanted) // len(limits))
    return [best + padding for _, best in limits]


def _font(class_: str) -> tuple[int, float]:
    """The size and the character width of a CSS class, as in styles.py."""
    size = 11 if "small" in class_ else 13 if class_ else 12
    return size, MONO_EM if "code" in class_ else SANS_EM
