"""Hold unparsed duration values with their line numbers, and filter out rows that are not runs.

The list and table parsers both produce `Entries`. A row labeled as a total or an average is removed
only if its value matches that aggregate, because a real job could have the same name.
"""

import contextlib
import math
import re
import statistics
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

from lockcourse.ttl.files.numerals import is_duration, parse_values
from locklab.engine.model.errors import LabkitError

#: The labels of summary rows in several languages, for each aggregate function. A dot stands for
#: an accented letter, so that it also matches one that could not be decoded.
_SUMMARY_LABELS = {
    "sum": r"(grand |sub)?totals?|summe|gesamt(summe)?|insgesamt|sum|somme|totale|suma|soma|"
    r"totaal|итого|合計|总计",
    "mean": r"average|avg|mean|durchschnitt|mittel(wert)?|moyenne|promedio|m.dia|gemiddelde",
    "median": r"median(e|a)?|m.diane",
    "max": r"max(imum)?|maximal|longest|l.ngste",
    "min": r"min(imum)?|minimal|shortest|k.rzeste",
}
_SUMMARY_PATTERNS = {
    aggregate: re.compile(rf"({names})\W*", re.I) for aggregate, names in _SUMMARY_LABELS.items()
}
_AGGREGATES: dict[str, Callable[[list[float]], float]] = {
    "sum": math.fsum,
    "mean": statistics.fmean,
    "median": statistics.median,
    "max": max,
    "min": min,
}
_EDGE_ROWS = 8  #: summary rows are expected within this many rows of the top or bottom
EMPTY = "empty"  #: the `leave_out` value that matches empty cells


@dataclass(frozen=True)
class Entries:
    """Candidate durations, still as text.

    Attributes:
        raw_values: the text of each value.
        lines: the line number of each value.
        origin: a short description of the source.
        column: the column name, or "" if there is none.
        unit: the unit found in the header or the title.
        title: the title line, if the unit was taken from it.
        rows: for a table, all cells in each value's row.
        warnings: ambiguities that the user must confirm.
        notes: messages about skipped input.
    """

    raw_values: list[str]
    lines: list[int]
    origin: str
    column: str = ""
    unit: str | None = None
    title: str = ""
    rows: Sequence[list[str]] = ()
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()

    def locate(self, index: int) -> str:
        """Describe the location of a value, for a message."""
        column = f" (column {self.column})" if self.column else ""
        return f"Line {self.lines[index]:,}{column}"

    def select(
        self, kept: Iterable[int], warnings: Iterable[str] = (), notes: Iterable[str] = ()
    ) -> Entries:
        """Return the entries at the indexes `kept`, with additional warnings and notes."""
        kept = list(kept)
        return replace(
            self,
            raw_values=[self.raw_values[n] for n in kept],
            lines=[self.lines[n] for n in kept],
            rows=[self.rows[n] for n in kept] if self.rows else (),
            warnings=(*self.warnings, *warnings),
            notes=(*self.notes, *notes),
        )

    def without(self, left_out: Iterable[str]) -> Entries:
        """Remove the entries whose value or row label the user listed in `leave_out`."""
        names = {"" if name == EMPTY else name for name in map(_normalize, left_out) if name}
        if not names:
            return self
        rows: Sequence[list[str]] = self.rows or [[]] * len(self.raw_values)
        row_labels = {name for name in names if name and not is_duration(name)}
        skipped = [
            n
            for n, (raw, row) in enumerate(zip(self.raw_values, rows, strict=True))
            if _normalize(raw) in names or row_labels & {*map(_normalize, row)}
        ]
        listing = ", ".join(sorted(name or EMPTY for name in names))
        note = (
            f"Skipped {len(skipped):,} of {len(self.raw_values):,} lines as requested ({listing})."
        )
        return self.select(sorted({*range(len(self.raw_values))} - {*skipped}), notes=[note])

    def without_totals(self) -> Entries:
        """Remove verified summary rows, and warn about rows that only have a summary label."""
        edge_rows = {*range(min(_EDGE_ROWS, len(self.rows)))} | {
            *range(max(0, len(self.rows) - _EDGE_ROWS), len(self.rows))
        }
        labeled = {n: label for n in sorted(edge_rows) if (label := _summary_label(self.rows[n]))}
        if not labeled or len(labeled) * 2 > len(self.rows):
            return self
        others = self.select(n for n in range(len(self.raw_values)) if n not in labeled)
        notes, warnings, skipped = [], [], set()
        for n, (name, aggregate) in labeled.items():
            line = f'Line {self.lines[n]:,} ("{name}", {self.raw_values[n]})'
            if self._matches_aggregate(n, aggregate, others):
                skipped.add(n)
                notes.append(f"{line} was skipped because it summarizes the other rows.")
            else:
                warnings.append(f'{line} is counted as a run. To skip it, set leave_out="{name}".')
        kept = (n for n in range(len(self.raw_values)) if n not in skipped)
        return self.select(kept, notes=notes, warnings=warnings)

    def _matches_aggregate(self, index: int, aggregate: str, others: Entries) -> bool:
        """Whether a value equals the aggregate of the other values, allowing for rounding."""
        for decimal in ".,":
            with contextlib.suppress(LabkitError):  # parse errors are reported later
                numbers, _ = parse_values(others.raw_values, others.locate, decimal, self.unit)
                (actual,), _ = parse_values(
                    [self.raw_values[index]], self.locate, decimal, self.unit
                )
                expected = _AGGREGATES[aggregate](numbers)
                # Allow an error of 0.5%, and a mean that was rounded to an integer.
                if abs(actual - expected) <= 0.005 * expected + 0.5 * (aggregate == "mean"):
                    return True
        return False


def _normalize(raw: str) -> str:
    return raw.strip().casefold()


def _summary_label(row: list[str]) -> tuple[str, str] | None:
    """Return a row's summary label and the aggregate that it names, or None."""
    return next(
        (
            (cell, aggregate)
            for cell in row
            for aggregate, pattern in _SUMMARY_PATTERNS.items()
            if pattern.fullmatch(cell)
        ),
        None,
    )
