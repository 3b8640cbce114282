"""Parse a table and select the column that contains the durations.

The input can be delimited text such as CSV, space-aligned text, a Markdown or SQL client table, or
JSON objects. Title lines may precede the header. Each row is assumed to be one run, apart from
summary rows, which `entries` removes. If the column is ambiguous, an error asks the user to name
it.
"""

import csv
import json
import re
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from lockcourse.ttl.files.entries import Entries
from lockcourse.ttl.files.numerals import (
    attach_units,
    has_unit,
    invalid_value_error,
    is_clock,
    is_duration,
)
from lockcourse.ttl.files.units import (
    COUNT_WORDS,
    LIKELY,
    POSSIBLE,
    UNKNOWN,
    detect_unit,
    duration_score,
    is_summary,
    split_words,
)
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.reading import json_problem

Row = tuple[int, list[str]]  #: (line number, cells)
Line = tuple[int, str]

#: Advice for input in which no column is numeric.
_EXTRACT_HINT = (
    "If the durations are embedded in other text, extract them first: grep -oE "
    "'[0-9.]+ ?m?s\\b' runs.log > times.txt"
)
_NOT_SPACE = re.compile(r"\S")
#: The cell for a key that a JSON object lacks. JSON logs often mix several kinds of record.
MISSING = "\0"
_SAMPLE_ROWS = 200  #: the number of rows used to detect the layout
_SEP = re.compile(r'"?sep=(.)"?[;,\t ]*', re.I)  #: Excel's delimiter hint
#: Borders, code fences and row counts in Markdown and in the output of SQL clients.
_DECORATION = re.compile(
    r"```\w*|[-+=|: ]*[-=]{3}[-+=|: ]*|\(\d+ (rows?|Zeilen?)\)|\d+ rows? in set.*", re.I
)
#: What follows the "#" of a spreadsheet's error, such as #N/A or #DIV/0!, which is not a comment.
CELL_ERROR = r"(?:N/[ABD]|NV|¡?¿?[A-Z]+(?:/0)?[!?])(?!\w)"
_COMMENT_START = re.compile(rf"#(?!{CELL_ERROR})|//")
#: Text that may appear instead of a duration, and must not be mistaken for a column name.
_PLACEHOLDER = re.compile(
    r"\W*\d.*|\W*|nan|null|nil|none|n/?a|inf(inity)?|true|false|unknown|unbekannt|running|läuft|"
    r"time[d -]*out|zeitüberschreitung|error|fehler|fail(ed|ure)?|(ab)?gebrochen|kill(ed)?|"
    r"cancell?ed|abort(ed)?|crash(ed)?|stuck|skipped|pending|never|oom|"
    rf"#{CELL_ERROR}",
    re.I,
)


@dataclass(frozen=True)
class Table:
    """A parsed table.

    Attributes:
        names: the column names, or their 1-based numbers if there is no header.
        header: the row of column names, and any rows of units below it.
        titles: the lines before the header.
        rows: the data rows.
    """

    names: list[str]
    header: list[Row]
    titles: list[str]
    rows: list[Row]


def is_decoration(line: str) -> bool:
    """Whether a line is a border, a code fence or a row count."""
    return bool(_DECORATION.fullmatch(line.strip()))


def parse_table(lines: Sequence[Line], origin: str) -> Table:
    """Parse non-empty lines as a table, detecting the delimiter and the header."""
    declared = _SEP.fullmatch(lines[0][1].strip())
    lines = lines[bool(declared) :]
    if not lines:
        raise LabkitError(f"{origin} contains no durations.")
    delimiter = declared[1] if declared else _delimiter([text for _, text in lines[:_SAMPLE_ROWS]])
    rows = [(number, cells) for number, cells in _rows(lines, delimiter) if any(cells)]
    width = Counter(len(cells) for _, cells in rows[:_SAMPLE_ROWS]).most_common(1)[0][0]
    first = next(
        (
            n
            for n, (_, cells) in enumerate(rows)
            if len(cells) == width and any(map(is_duration, cells))
        ),
        1,
    )
    header = [row for row in rows[:first] if len(row[1]) == width]
    header = [row for row in header if not _COMMENT_START.match(row[1][0])] or header[-1:]
    titles = [row for row in rows[:first] if len(row[1]) != width and row[1][0][:1] != "#"]
    # The row with the most non-empty cells has the column names. Earlier rows are titles, and later
    # rows may give units.
    names_row = max(range(len(header)), key=lambda n: len([*filter(None, header[n][1])]), default=0)
    titles, header = [*titles, *header[:names_row]], header[names_row:]
    if (
        titles
        and not header
        and (len(titles[-1][1]) > 1 or _PLACEHOLDER.fullmatch(titles[-1][1][0]))
    ):
        raise _row_width_error(titles[-1], width)
    names = [" ".join(filter(None, column)) for column in zip(*(c for _, c in header), strict=True)]
    return Table(
        names or [str(n) for n in range(1, width + 1)],
        header,
        [" ".join(cells) for _, cells in titles],
        list(_body(rows[first:], width, header)),
    )


def _body(rows: list[Row], width: int, header: list[Row]) -> Iterator[Row]:
    """Yield the data rows, skipping headers that are repeated in concatenated files."""
    names = [cells for _, cells in header]
    for row in rows:
        cells = row[1]
        while len(cells) > width and not cells[-1]:
            cells.pop()
        if len(cells) > width:
            if cells[0].startswith("#"):
                continue
            raise _row_width_error(row, width)
        if cells not in names:
            yield row


def _row_width_error(row: Row, width: int) -> LabkitError:
    number, cells = row
    return LabkitError(
        f"Line {number:,} has {len(cells)} cells, and most lines have {width}: "
        f'"{" | ".join(cells)[:60]}". A number with a comma in it needs quotation marks in a table '
        f"with commas; or save the table with semicolons."
    )


def _delimiter(lines: list[str]) -> str:
    """Detect the delimiter. Two spaces mean aligned columns, and "" means a single column."""
    unquoted = [re.sub('"[^"]*"', "", line) for line in lines]
    scores = {
        delimiter: _consistency([line.count(delimiter) for line in unquoted])
        for delimiter in "\t;|,"
    }
    best = max(scores, key=lambda delimiter: scores[delimiter])  # the first wins a tie
    if scores[best] > 0.5:
        return best
    for spaces in ("  ", " "):
        if _consistency([len(_cells(line, spaces)) - 1 for line in lines]) > 0.5:
            return spaces
    return ""


def _consistency(counts: list[int]) -> float:
    """Return the fraction of lines that have the most common count, or 0 if that count is 0."""
    count, lines = Counter(counts).most_common(1)[0]
    return lines / len(counts) if count else 0.0


def _cells(line: str, spaces: str) -> list[str]:
    return re.split(r"\s{2,}|\t" if spaces == "  " else r"\s+", attach_units(line).strip())


def _rows(lines: Sequence[Line], delimiter: str) -> Iterator[Row]:
    """Split lines into cells."""
    if delimiter in ("", " ", "  "):
        for number, line in lines:
            cells = _cells(line, delimiter) if delimiter else [line]
            yield number, [cell.strip(' \t\u00a0"') for cell in cells]
        return
    texts = (line.strip().strip("|") if delimiter == "|" else line for _, line in lines)
    rows = csv.reader(
        (text + "\n" for text in texts), delimiter=delimiter, skipinitialspace=True, strict=True
    )
    consumed = 0
    try:
        for cells in rows:
            yield lines[consumed][0], [cell.strip(" \t\u00a0") for cell in cells]
            consumed = rows.line_num
    except csv.Error:
        raise LabkitError(
            f"Line {lines[consumed][0]:,} has an unbalanced quotation mark: "
            f'"{lines[consumed][1][:40]}". Remove it, or double it if it is part of a cell.'
        ) from None


# -- Selecting the duration column -----------------------------------------------------------------


def _select_column(table: Table, column: str | int | None, origin: str) -> int:
    """Return the index of the requested column, or else of the only plausible one."""
    if column is not None:
        return _find_column(table, column, origin)
    names, sample = table.names, [cells for _, cells in table.rows[:_SAMPLE_ROWS]]
    columns = [
        [row[index] for row in sample if row[index : index + 1] not in ([], [MISSING])]
        for index in range(len(names))
    ]
    summary = is_summary(names)
    scores = [duration_score(name, summary) if table.header else UNKNOWN for name in names]
    numeric = [n for n, cells in enumerate(columns) if _holds_durations(cells)]
    likely = [
        n
        for n, cells in enumerate(columns)
        if scores[n] == LIKELY
        and any(map(is_duration, cells))
        or scores[n] >= UNKNOWN
        and sum(map(has_unit, cells)) * 2 > len(cells)
    ]
    candidates = likely or [n for n in numeric if scores[n] >= UNKNOWN or is_placeholder(names[n])]
    if len(candidates) == 1 and not (summary and scores[candidates[0]] < LIKELY):
        return candidates[0]
    raise LabkitError(_column_error(table, numeric, candidates, summary, origin))


def _column_error(
    table: Table, numeric: list[int], candidates: list[int], summary: bool, origin: str
) -> str:
    """Explain why no column could be selected automatically."""
    listing = f"{origin} has the columns {', '.join(table.names)}"
    if not numeric and not candidates:
        return (
            f"No column contains numbers: {listing}. The table needs one row per run, with "
            f"the duration as a number. {_EXTRACT_HINT}"
        )
    if summary:
        return (
            f"This looks like a summary of many runs: {listing}. Choosing a TTL requires "
            "one row per run. If these are individual runs, select the duration column with "
            'column="...".'
        )
    if not candidates:
        return (
            f"No column name suggests a duration: {listing}. Select the duration column "
            'with column="...".'
        )
    hint = "" if table.header else ' If every number is a duration, set column="all".'
    return (
        "Several columns contain numbers: "
        f"{', '.join(table.names[n] for n in candidates)}. Select the duration column with "
        f'column="...".{hint}'
    )


def _find_column(table: Table, column: str | int, origin: str) -> int:
    """Find a column by its name or its 1-based number."""
    name = str(column).strip().casefold()
    rows = [table.names, *(cells for _, cells in table.header)]
    for cells in rows:
        lower = [cell.casefold() for cell in cells]
        if name in lower:
            return lower.index(name)
    if name.isdecimal() and 1 <= int(name) <= len(table.names):
        return int(name) - 1
    raise LabkitError(f'No column "{column}": {origin} has the columns {", ".join(table.names)}.')


def _holds_durations(cells: list[str]) -> bool:
    """Whether most cells are durations. Ascending clock values are taken to be times of day."""
    durations = [cell for cell in cells if is_duration(cell)]
    if len(durations) * 2 <= len(cells):
        return False
    clocks = [cell for cell in durations if is_clock(cell) and not cell.startswith(("0:", "00:"))]
    return len(clocks) < len(durations) or clocks != sorted(clocks)


def header_unit(names: Sequence[str], titles: Sequence[str]) -> tuple[str | None, str]:
    """Find the unit in the header or a title. Return it with the title used, or with ""."""
    for name in reversed(names):
        if unit := detect_unit(name):
            return unit, ""
    return next(((unit, title) for title in titles if (unit := detect_unit(title))), (None, ""))


def is_placeholder(text: str) -> bool:
    """Whether an apparent header is really data, such as "timeout" for a failed run."""
    return bool(_PLACEHOLDER.fullmatch(text)) and duration_score(text) < POSSIBLE


def extract_column(table: Table, column: str | int | None, origin: str) -> Entries:
    """Extract the duration column, with its unit and any warnings."""
    index = _select_column(table, column, origin)
    for row, (number, cells) in enumerate(table.header):
        if is_placeholder(cells[index]) or (row and not detect_unit(cells[index])):
            # This is a failed run, not a header: rows below the names may contain only units.
            raise invalid_value_error([cells[index]], [f"Line {number:,}"].__getitem__, 0)
    rows, warnings = _drop_comments(table.rows, index)
    present = [row for row in rows if row[1][index : index + 1] != [MISSING]]
    notes = (
        [
            f"Skipped {len(rows) - len(present):,} of {len(rows):,} objects that have no "
            f"{table.names[index]}."
        ]
        if len(present) < len(rows)
        else []
    )
    rows = present
    name = table.names[index]
    unit, title = header_unit([cells[index] for _, cells in table.header], table.titles)
    if table.header and column is None:
        warnings += _header_warnings(table, index)
    return Entries(
        [cells[index] if index < len(cells) else "" for _, cells in rows],
        [number for number, _ in rows],
        f"column {name} of {origin}",
        name,
        unit,
        title,
        [cells for _, cells in rows],
        tuple(warnings),
        tuple(notes),
    )


def _drop_comments(rows: list[Row], index: int) -> tuple[list[Row], list[str]]:
    """Return the non-comment rows, and warnings. "#7" is a run number, but "#a" is ambiguous."""
    kept, warnings = [], []
    for row in rows:
        number, cells = row
        if _COMMENT_START.match(cells[0]) and not re.match(r"#\d", cells[0]):
            if index == 0 or index >= len(cells) or not is_duration(cells[index]):
                continue
            warnings.append(
                f"Line {number:,} begins with {cells[0][:20]} and is counted as a run. If it is "
                "a comment, remove it."
            )
        kept.append(row)
    return kept, warnings if len(warnings) < len(kept) else []


def _header_warnings(table: Table, index: int) -> Iterator[str]:
    """Warn if the column's name is unfamiliar, or if the table may be a frequency table."""
    name, line = table.names[index], table.header[-1][0]
    if duration_score(name) == UNKNOWN:
        yield (
            f'Line {line:,} was read as the header, with the durations in "{name}". Set '
            f'column="{name}" to confirm.'
        )
    for n, other in enumerate(table.names):
        if n != index and COUNT_WORDS & {*split_words(other)}:
            yield (
                f'If "{other}" is the number of runs with that duration, expand the table to one '
                f'row per run. Otherwise, set column="{name}".'
            )


# -- JSON arrays and JSON Lines --------------------------------------------------------------------


def parse_json_table(
    text: str, max_rows: int = sys.maxsize, max_cells: int = sys.maxsize
) -> Table | None:
    """Parse JSON objects as a table with one column per key. Return None for other text."""
    if not text.lstrip().startswith(("{", "[")):
        return None
    advice = "Export one object per run, with only its duration."
    try:
        objects = _objects(text)
        if not objects or not all(isinstance(entry, Mapping) for entry in objects):
            return None
        if len(objects) > max_rows:
            raise LabkitError(f"The JSON exceeds the limit of {max_rows:,} objects. {advice}")
        flat = [(number, dict(_flatten(entry))) for number, entry in enumerate(objects, 1)]
    except RecursionError:
        raise LabkitError(f"The JSON is nested too deeply. {advice}") from None
    except ValueError:
        return None
    names = list(dict.fromkeys(key for _, entry in flat for key in entry))
    if len(flat) * len(names) > max_cells:
        raise LabkitError(
            f"The JSON has {len(flat):,} objects and {len(names):,} different keys, which exceeds "
            f"the limit of {max_cells:,} values. {advice}"
        )
    rows = [(number, [entry.get(name, MISSING) for name in names]) for number, entry in flat]
    return Table(names, [(1, names)], [], rows)


@contextmanager
def explain_invalid_json(text: str, name: str) -> Iterator[None]:
    """If a `.json` file cannot be read in any format, report its syntax error, if it has one."""
    try:
        yield
    except LabkitError:
        if name.lower().endswith(".json"):
            try:
                _objects(text)
            except ValueError as error:
                raise LabkitError(
                    f"{name} is not valid JSON: {json_problem(error)}. Correct the file, or "
                    "export it again."
                ) from None
            except RecursionError:
                pass  # The first error says so.
        raise


def _objects(text: str) -> list[Any]:
    """Parse one JSON document, or several in a row, as in JSON Lines."""
    decoder, documents, end = json.JSONDecoder(), [], 0
    while start := _NOT_SPACE.search(text, end):
        document, end = decoder.raw_decode(text, start.start())
        documents.append(document)
    return documents[0] if len(documents) == 1 and isinstance(documents[0], list) else documents


def _flatten(entry: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Flatten a nested object into (dotted key, text) pairs."""
    for key, value in entry.items():
        if isinstance(value, Mapping):
            yield from _flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, "null" if value is None else str(value)
