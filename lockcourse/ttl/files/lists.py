"""Parse a plain list of durations, with one or several values per line.

The list may have a header and comments. Input that looks like columns is left to `tables`. If a
comma or a space could either separate values or be part of a number, the user is asked which it is.
"""

import re
from collections import Counter
from collections.abc import Sequence

from lockcourse.ttl.files.entries import Entries
from lockcourse.ttl.files.numerals import (
    ambiguous_value_error,
    attach_units,
    decimal_separators,
    has_unit,
    invalid_value_error,
    is_compound,
    is_duration,
)
from lockcourse.ttl.files.tables import CELL_ERROR, Line, header_unit, is_placeholder

_SEPARATOR = re.compile(r"[ \t;|\[\]]+|,(?!\d)|(?<!\d),")
#: Matches text that may have more than one bare value per line.
_NEEDS_SPLITTING = re.compile(r"\S[ \t;|,\[\]]+[\d.,]|[\[\]\"'#/,:;|]")
_HEADER_SEARCH_LINES = 50  #: the number of lines to search for the first duration
#: A single number with spaces as thousands separators, and an optional unit.
_GROUPED = re.compile(r"[-+]?[1-9]\d{0,2}(?: \d{3}){1,2}(?:[.,]\d+)?([^\W\d]+)?")
#: A number with an exponent, such as "5,144E+02", whose comma can only be a decimal one.
_SCIENTIFIC = re.compile(r"[-+]?\d+,\d+e[-+]?\d+", re.I)
#: A comment starting with # or //. "#9000" is excluded, because it may be a mistyped value.
_COMMENT = re.compile(rf"(?:^|\s)(?:#(?!{CELL_ERROR})|//)(?!\s*[\d.,]+\s*$).*")


def parse_list(
    lines: Sequence[Line], decimal: str | None, all_columns: bool, origin: str
) -> Entries | None:
    """Extract the values of a list, or return None if the lines form a table.

    Args:
        decimal: the decimal separator, if the user specified it.
        all_columns: treat every number as a duration, even if the numbers form columns.
    """
    if any("#" in text or "//" in text for _, text in lines):
        lines = [
            (n, uncommented) for n, text in lines if (uncommented := _COMMENT.sub("", text).strip())
        ]
    if not lines:
        return Entries([], [], origin)
    top = _normalize(lines[:_HEADER_SEARCH_LINES])
    first = next((n for n, (_, text) in enumerate(top) if is_duration(_words(text)[0])), 0)
    header, body = top[:first], lines[first:]
    if _is_table(header, top[first:]):
        return None
    one_per_line = not _NEEDS_SPLITTING.search("\n".join(text for _, text in body))
    rows = [] if one_per_line else _split(_normalize(body), decimal, bool(header))
    if rows and not all_columns and _has_columns(rows):
        return None
    if header and is_placeholder(header[-1][1]):
        raise invalid_value_error([header[-1][1]], [f"Line {header[-1][0]:,}"].__getitem__, 0)
    name, *titles = [text for _, text in reversed(header)] or [""]
    unit, title = header_unit([name], titles)
    source = f"{name} of {origin}" if name else origin
    if one_per_line:
        raw_values = [text.strip() for _, text in body]
        return Entries(raw_values, [n for n, _ in body], source, name, unit, title)
    return Entries(
        [word for _, line in rows for word in line],
        [n for n, line in rows for _ in line],
        source,
        name,
        unit,
        title,
        [line if len(line) == 2 else [word] for _, line in rows for word in line],
    )


def _normalize(lines: Sequence[Line]) -> list[Line]:
    return [(n, attach_units(text).strip()) for n, text in lines]


def _is_table(header: Sequence[Line], body: Sequence[Line]) -> bool:
    """Whether the header has several columns, or the first data line has other text in it."""
    if header and re.search("[,;|\t]", header[-1][1]):
        return True
    single_line_list = (
        not header and len(body) == 1 and not re.match(r"[^\d,;|\t]+[,;|\t]", body[0][1])
    )
    return bool(body) and not single_line_list and not all(map(is_duration, _words(body[0][1])))


def _words(text: str) -> list[str]:
    if " " in text and is_compound(text):
        return [text]
    return [word.strip("\"'") for word in _SEPARATOR.split(text) if word] or [""]


def _split(
    body: Sequence[Line], decimal: str | None, has_header: bool
) -> list[tuple[int, list[str]]]:
    """Split each line into values, keeping decimal and thousands separators inside numbers."""
    spaced = [line for line in body if " " in line[1]]
    if (
        spaced
        and all(_GROUPED.fullmatch(text) for _, text in spaced)
        and (len(body) > 1 or len(spaced[0][1].split()[0]) < 3)
    ):
        if decimal is None and not all(has_unit(text) for _, text in spaced):
            raise ambiguous_value_error(spaced[0][1], f"Line {spaced[0][0]:,}")
        return [(n, [text]) for n, text in body]
    rows = [(n, _words(text)) for n, text in body]
    commas = [(n, word) for n, line in rows for word in line if "," in word]
    if (
        not commas
        or has_header
        or decimal
        or any(re.search('[;|\t"]', text) for _, text in body)
        or any(has_unit(word) for _, word in commas)
        or all(_SCIENTIFIC.fullmatch(word) for _, word in commas)
    ):
        return rows
    # Commas between digits separate values only if they cannot be part of a valid number.
    if decimal_separators(
        re.sub("[\u00a0']", "", "\n".join(word for _, line in rows for word in line))
    ):
        raise ambiguous_value_error(commas[0][1], f"Line {commas[0][0]:,}")
    return [(n, [part for word in line for part in word.split(",")]) for n, line in rows]


def _has_columns(rows: Sequence[tuple[int, list[str]]]) -> bool:
    """Whether several lines, at least half of all, have the same number (over 1) of values."""
    count, lines = Counter(len(line) for _, line in rows).most_common(1)[0]
    return count > 1 and lines > 1 and lines * 2 >= len(rows)
