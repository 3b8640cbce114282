"""Read measured durations from numbers, pasted text or a file, and check their plausibility.

A misread unit or a skipped slow run could produce a TTL that is too short. Ambiguous input
therefore causes an error or a warning that names the argument to set, and skipped runs are
reported.
"""

import math
import os
import re
import statistics
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Any

from lockcourse.ttl.files.entries import Entries
from lockcourse.ttl.files.lists import parse_list
from lockcourse.ttl.files.logs import reject_log
from lockcourse.ttl.files.numerals import has_unit, is_duration, normalize_characters, parse_values
from lockcourse.ttl.files.tables import (
    Line,
    explain_invalid_json,
    extract_column,
    is_decoration,
    parse_json_table,
    parse_table,
)
from lockcourse.ttl.files.text import (
    UNDECODED,
    check_size,
    encoding_error,
    file_text,
    read_text,
    replace_surrogates,
)
from lockcourse.ttl.files.units import UNIT_MS, UNITS, has_ambiguous_min
from locklab.engine.model.errors import LabkitError

#: The input size limit. A million runs, one per line, take about 10 MB.
MAX_BYTES = 50_000_000
#: Memory use depends on these counts rather than on bytes. Every cell of a table is a value.
MAX_LINES, MAX_VALUES = 1_500_000, 4_000_000
_LINE_END = re.compile("\r\n|[\n\r\v\f\x1c-\x1e\x85\u2028\u2029]")  # as in str.splitlines
_VALUE_END = re.compile(r"[,;|\[\]]\s*|\s+")
MIN_SAMPLE_SIZE = 5  #: the smallest sample that gives an upper confidence bound for the median
#: A median below this many milliseconds suggests that the values are really seconds.
SUSPICIOUS_MEDIAN_MS = 60
_DAY_FRACTION_HINT = (
    " Spreadsheets store times as fractions of a day. If that is what these are, "
    "format the column as [h]:mm:ss and export it again."
)
_SMALL_UNIT_HINT = ' For microseconds use unit="us", and for nanoseconds unit="ns".'
WEEK_MS = 7 * 24 * 3_600_000.0


@dataclass(frozen=True, eq=False)
class Durations:
    """A sample of run durations.

    Attributes:
        ordered: the durations in milliseconds, in ascending order.
        origin: a short description of the source.
        warnings: warnings that the user must resolve, or dismiss with `confirmed`, before a TTL is
            calculated.
        notes: messages about skipped input.
    """

    ordered: tuple[float, ...]
    origin: str
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(self.ordered)

    def raise_if_unconfirmed(self) -> None:
        """Raise LabkitError if there are unconfirmed warnings."""
        if self.warnings:
            raise LabkitError(
                f"Please check the data first. {' '.join(self.warnings)} If it was read correctly, "
                "pass read_durations(...).confirmed()."
            )

    def confirmed(self) -> Durations:
        """Return a copy without warnings, once the user has verified the values and the unit."""
        return replace(self, warnings=())

    def __repr__(self) -> str:
        shortest, longest = self.ordered[0], self.ordered[-1]
        low = f"{shortest:,.4g}" if shortest < 10_000 else f"{shortest:,.0f}"
        high = f"{longest:,.6g}" if longest < 100_000 else f"{longest:,.0f}"
        summary = f"{len(self):,} durations from {low} to {high} ms ({self.origin})"
        return "\n".join(
            [summary, *self.notes, *(f"Please check: {doubt}" for doubt in self.warnings)]
        )


def _validate(
    numbers: Sequence[float],
    unit: str | None,
    origin: str,
    locate: Callable[[int], str],
    *,
    ask_unit: bool = False,
    warnings: Iterable[str] = (),
    notes: Iterable[str] = (),
) -> Durations:
    """Validate parsed numbers and convert them to milliseconds.

    Args:
        unit: the unit of `numbers`, or None to assume milliseconds.
        locate: maps a value's index to its location, for messages.
        ask_unit: whether to ask the user to confirm the assumed unit.
        warnings, notes: messages from the parser, to include in the result.
    """
    factor = UNIT_MS[unit or "ms"]
    invalid = [n for n, number in enumerate(numbers) if not 0 < number < math.inf]
    if invalid:
        more = f" The same applies to {len(invalid) - 1:,} more." if len(invalid) > 1 else ""
        raise LabkitError(
            f"{locate(invalid[0])} is {numbers[invalid[0]]:g}, but a duration must be a finite "
            f"number above 0.{more} Correct or remove these values."
        )
    if len(numbers) < MIN_SAMPLE_SIZE:
        n = f"{len(numbers)} duration{'s' * (len(numbers) != 1)}"
        raise LabkitError(
            f"Found {n} ({origin}), which is too few. You need at least {MIN_SAMPLE_SIZE} to "
            "estimate the median, 59 for p95 and 299 for p99."
        )
    warnings = (*warnings, *_plausibility_warnings(numbers, unit, locate, ask_unit))
    ordered = tuple(sorted(number * factor for number in numbers))
    return Durations(ordered, origin, warnings, tuple(notes))


def _validate_unit(unit: str | None) -> float:
    """Validate the `unit` argument, and return its length in milliseconds."""
    if unit is not None and unit not in UNITS:
        raise LabkitError(f"unit={unit!r}: expected one of {', '.join(UNITS)}.")
    return UNITS[unit or "ms"]


def _plausibility_warnings(
    numbers: Sequence[float], unit: str | None, locate: Callable[[int], str], ask_unit: bool
) -> Iterable[str]:
    """Yield warnings about likely wrong units, timestamps and unlabeled totals."""
    median = statistics.median(numbers)
    if unit is None and median < SUSPICIOUS_MEDIAN_MS:
        yield (
            f"The median is only {median:g}, and the values were read as milliseconds. Set "
            'unit="s" if they are seconds, or unit="ms" to '
            f"confirm.{_DAY_FRACTION_HINT * (median < 0.01)}"
        )
    elif ask_unit:
        yield (
            f"The values have no unit and were read as milliseconds (median: {median:g}). "
            'Set unit="s" if they are seconds, or unit="ms" to '
            f"confirm.{_SMALL_UNIT_HINT * (median >= 100_000)}"
        )
    if median * UNIT_MS[unit or "ms"] > WEEK_MS:
        yield (
            f"The median is {median:g}, which is more than a week. If these are timestamps, "
            "subtract each run's start time from its end time."
        )
    last = len(numbers) - 1
    if last >= MIN_SAMPLE_SIZE and math.isclose(
        numbers[last], math.fsum(numbers[:last]), rel_tol=1e-4
    ):
        yield (
            f"{locate(last)} is {numbers[last]:g}, the sum of all other values. If it is a "
            f'total, skip it with leave_out="{numbers[last]:g}".'
        )
    for factor, size in (
        (1_000, "a thousandth of"),  # seconds among milliseconds
        (0.001, "a thousand times"),  # milliseconds among seconds
    ):
        # Values that are far from the median, but would be close to it in the other unit.
        outliers = [
            n
            for n, number in enumerate(numbers)
            if not median / 200 <= number <= median * 200
            and median / 10 < number * factor < median * 10
        ]
        if outliers:
            yield (
                f"{locate(outliers[0])} is {numbers[outliers[0]]:g}, about {size} the median of "
                f"{median:g}. Is it in a different unit? Values affected: {len(outliers):,}."
            )


def read_durations(
    source: Any,
    *,
    unit: str | None = None,
    column: str | int | None = None,
    decimal: str | None = None,
    leave_out: str | Iterable[str] = (),
    origin: str | None = None,
) -> Durations:
    """Read durations from numbers, pasted text or a file (a file name or a `Path`).

    Args:
        unit: the unit of values that have none. Defaults to the unit in the column name, or "ms".
        column: the name or 1-based number of the duration column, if it is ambiguous. Use "all" if
            every number is a duration.
        decimal: the decimal separator, "." or ",", if it is ambiguous.
        leave_out: values to skip, such as "n/a", or "empty" for empty cells. In a table, a label in
            another column, such as "Total", also skips its row.
        origin: a description of the source, for messages.

    Raises:
        LabkitError: the input is invalid or ambiguous. The message names the line or value.
    """
    if isinstance(source, Durations):
        return source
    _validate_unit(unit)
    if decimal not in (None, ".", ","):
        raise LabkitError(f'decimal={decimal!r}: the decimal separator must be "." or ",".')
    if not isinstance(source, str | Path):
        return _from_numbers(source, unit, origin or "numbers")
    if isinstance(source, str) and _is_file_name(source):
        source = Path(source)
    if isinstance(source, Path):
        text = read_text(source, MAX_BYTES, errors="surrogateescape")
        with _explain_undecoded(source.name), explain_invalid_json(text, source.name):
            return _read(text, origin or source.name, True, unit, column, decimal, leave_out)
    check_size(len(source), MAX_BYTES, origin or "The text")
    return _read(source, origin, False, unit, column, decimal, leave_out)


def _is_file_name(text: str) -> bool:
    """Whether a string names an existing file, or looks like the name of a missing one."""
    if "\n" in text or "\0" in text:
        return False
    if os.path.isfile(os.path.expanduser(text)):
        return True
    has_extension = re.search(r"\.[A-Za-z]\w*$", text) is not None
    return has_extension and not is_duration(text.split()[0].rstrip(",;"))


def read_upload(
    content: bytes,
    name: str,
    *,
    unit: str | None = None,
    column: str | int | None = None,
    decimal: str | None = None,
    leave_out: str | Iterable[str] = (),
) -> Durations:
    """Read durations from an uploaded file. The options are those of `read_durations`."""
    check_size(len(content), MAX_BYTES, name)
    text = file_text(content, name, errors="surrogateescape")
    with _explain_undecoded(name), explain_invalid_json(text, name):
        return _read(text, name, True, unit, column, decimal, leave_out)


@contextmanager
def _explain_undecoded(name: str) -> Iterator[None]:
    """If an error quotes bytes that could not be decoded, make it printable and name the cure."""
    try:
        yield
    except LabkitError as error:
        if UNDECODED.search(str(error)):
            raise LabkitError(replace_surrogates(f"{error} {encoding_error(name)}")) from None
        raise


def _reject_undecoded(entries: Entries, unit: str | None, labels: Sequence[str], name: str) -> None:
    """Raise LabkitError if text that the result depends on could not be decoded.

    Other columns may contain anything, because Excel's plain CSV is not UTF-8.

    Args:
        labels: the values of `leave_out`, which are compared with every cell.
    """
    used = [entries.column, *entries.raw_values, *entries.warnings]
    if unit is None:
        used.append(entries.title)
    if not all(map(str.isascii, labels)):
        used += (cell for row in entries.rows for cell in row)
    if UNDECODED.search("".join(used)):
        raise encoding_error(name)


def _read(
    text: str,
    origin: str | None,
    from_file: bool,
    unit: str | None,
    column: str | int | None,
    decimal: str | None,
    leave_out: str | Iterable[str],
) -> Durations:
    """Detect the format of the text, and parse it."""
    text = normalize_characters(text)
    _check_counts(text, origin or "The text")
    lines = [(n, line) for n, line in enumerate(text.splitlines(), 1) if line.strip()]
    if json_table := parse_json_table(text, MAX_LINES, MAX_VALUES):
        decimal = decimal or "."
        entries = extract_column(json_table, column, origin or "pasted JSON")
    else:
        reject_log(lines, origin or "This text", pasted=not from_file)
        entries = _extract_entries(lines, column, decimal, origin)
    labels = [leave_out] if isinstance(leave_out, str) else list(leave_out)
    entries = entries.without(labels).without_totals()
    _reject_undecoded(entries, unit, labels, origin or "The text")
    if not entries.raw_values:
        raise _empty_error(origin)
    numbers, have_units = parse_values(
        entries.raw_values, entries.locate, decimal, unit or entries.unit
    )
    effective_unit = "ms" if have_units else unit or entries.unit
    warnings = [*entries.warnings]
    if entries.title and unit is None:
        warnings.append(
            f'The unit was taken from the title, "{entries.title[:60]}". Set '
            f'unit="{entries.unit}" to confirm.'
        )
    inferred_minutes = unit is None and entries.unit == "min"
    if (
        inferred_minutes
        and has_ambiguous_min(entries.column)
        and not all(map(has_unit, entries.raw_values))
    ):
        warnings.append(
            f'Does "min" in the column name "{entries.column}" mean minutes or minimum? '
            'To confirm minutes, set unit="min". If it means minimum, load the duration of '
            "every run instead, because a TTL based on the fastest runs would be too short."
        )
    ask_unit = effective_unit is None and (from_file or bool(entries.column))
    return _validate(
        numbers,
        effective_unit,
        entries.origin,
        entries.locate,
        ask_unit=ask_unit,
        warnings=warnings,
        notes=map(replace_surrogates, entries.notes),
    )


def _check_counts(text: str, name: str) -> None:
    """Reject text with too many lines or values, without splitting it."""
    for end, limit, what in ((_LINE_END, MAX_LINES, "lines"), (_VALUE_END, MAX_VALUES, "values")):
        if len(text) > limit and next(islice(end.finditer(text), limit, None), None):
            raise LabkitError(
                f"{name} exceeds the limit of {limit:,} {what}. Use a shorter period, or remove "
                "the columns that you do not need."
            )


def _extract_entries(
    lines: Sequence[Line], column: str | int | None, decimal: str | None, origin: str | None
) -> Entries:
    """Extract all values of a list, or the duration column of a table."""
    lines = [line for line in lines if not is_decoration(line[1])]
    if not lines:
        raise _empty_error(origin)
    all_columns = column == "all"
    if column is None or all_columns:
        entries = parse_list(lines, decimal, all_columns, origin or "pasted numbers")
        if entries is not None:
            return entries
    return extract_column(
        parse_table(lines, origin or "pasted table"), column, origin or "pasted table"
    )


def _empty_error(origin: str | None) -> LabkitError:
    return LabkitError(
        f"{origin or 'The text'} is empty or contains no durations. Paste numbers such "
        "as 300 280.5, or 300ms 1.2s."
    )


def _from_numbers(source: Iterable[Any], unit: str | None, origin: str) -> Durations:
    try:
        items, numbers = list(source), []
    except TypeError:
        raise LabkitError(
            f"{source!r} is not a list of durations. Pass numbers, text or a file name."
        ) from None

    def locate(index: int) -> str:
        return f"Value {index + 1:,} of {len(items):,}"

    for value in items:
        try:
            numbers.append(float(value))
        except TypeError, ValueError:
            raise LabkitError(
                f"{locate(len(numbers))} is {value!r}, which is not a number."
            ) from None
    return _validate(numbers, unit, origin, locate)
