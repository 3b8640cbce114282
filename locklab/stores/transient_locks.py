"""Detect NOWAIT and SKIP LOCKED conflicts with the brief locks of an autocommit statement.

An autocommit statement is one step, so no schedule runs another statement while it holds its row
locks. On a real server, NOWAIT can fail during that interval. SKIP LOCKED can skip a row, which is
a new outcome only if the row matches both before and after the write.

Only comparisons of a column with a value are evaluated. Any other condition may be true.
"""

import operator
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from locklab.sql.access import Assignment, Comparison, Unknown, bind
from locklab.stores.rows import Table
from locklab.stores.sql_commands import BoundStatement

Row = dict[str, Any]

SKIPS_ROW = "then skips it, although the lock is only momentary"

_DATE = re.compile(r"\d{4}-\d\d-\d\d[ T]")
_WHOLE_SECONDS = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.0+)?(Z|\+00(:00)?)?")
_OPERATORS: dict[str, Callable[[Any, Any], bool]] = {
    "=": operator.eq,
    "<>": operator.ne,
    "<=": operator.le,
    ">=": operator.ge,
    "<": operator.lt,
    ">": operator.gt,
}


def nowait_may_fail(
    reader: BoundStatement, writer: BoundStatement, table: Table, *, scans: bool = False
) -> bool:
    """Return whether a NOWAIT statement may need a row that `writer` briefly locks.

    Args:
        reader: the statement with the nonblocking lock clause.
        writer: the concurrent autocommit statement.
        scans: whether `writer` locks every row that it examines, even if it does not match.
    """
    return any(True for _ in _contended_rows(reader, writer, table, scans))


def may_skip_row(
    reader: BoundStatement, writer: BoundStatement, table: Table, *, scans: bool = False
) -> bool:
    """Return whether SKIP LOCKED may skip a row that matches both before and after `writer`.

    See `nowait_may_fail` for the arguments.
    """
    return any(_contended_rows(reader, writer, table, scans))


def may_share_row(first: BoundStatement, second: BoundStatement, table: Table) -> bool:
    """Return whether a row may satisfy the conditions of both statements."""
    return any(
        all(_may_match(row, each.statement.access.conditions, each) for each in (first, second))
        for row in _rows(table)
    )


def _rows(table: Table) -> Iterator[Row]:
    for _, *values in table.rows:
        yield {name.lower(): value for name, value in zip(table.columns, values, strict=True)}


def describe_conflict(
    reader: str, reading_worker: str, writer: str, writing_worker: str, consequence: str
) -> str:
    """Explain such a conflict, as the reason for an "undecided" verdict."""
    return (
        f'{reading_worker}\'s "{reader}" can reach a row while {writing_worker}\'s "{writer}" '
        f"has it locked, and {consequence}. This was not checked, because a statement outside "
        f"a transaction is a single step. Run {writing_worker}'s statement in a transaction."
    )


def _contended_rows(
    reader: BoundStatement, writer: BoundStatement, table: Table, scans: bool
) -> Iterator[bool]:
    """For each row that both may lock, yield whether `reader` may match it after the write."""
    access = writer.statement.access
    for lock in reader.statement.access.nonblocking_locks:
        for row in _rows(table):
            if not _may_match(row, lock.conditions, reader):
                continue
            if _may_match(row, access.conditions, writer):
                after = row | {
                    item.column: _value_after_update(row, item, writer)
                    for item in access.assignments
                }
                yield access.operation != "DELETE" and _may_match(after, lock.conditions, reader)
            elif scans:
                yield True


def _value_after_update(row: Row, assignment: Assignment, update: BoundStatement) -> Any:
    """The value of a column after an UPDATE."""
    before, value = row.get(assignment.column), bind(assignment.value, update.parameters)
    if not assignment.sign:
        return value
    if isinstance(before, int) and isinstance(value, int):
        return before + assignment.sign * value
    return Unknown.VALUE


def _may_match(row: Row, conditions: Iterable[Comparison], source: BoundStatement) -> bool:
    """Whether a row may satisfy the conditions."""
    return all(
        _may_satisfy(row.get(column, Unknown.VALUE), comparison, bind(value, source.parameters))
        for column, comparison, value in conditions
    )


def _may_satisfy(stored: Any, comparison: str, value: Any) -> bool:
    if stored is Unknown.VALUE or value is Unknown.VALUE or isinstance(value, bytes):
        return True
    if comparison in ("is", "is not"):
        return value is not None or (stored is None) == (comparison == "is")
    if stored is None or value is None:
        return False
    left, right = _comparable(stored), _comparable(value)
    if isinstance(left, str) != isinstance(right, str):
        return True
    texts = str(stored), str(value)
    if isinstance(left, str) and not all(map(_WHOLE_SECONDS.fullmatch, texts)):
        if any(map(_DATE.match, texts)):
            return True  # depends on the column's precision and time zone
        if left != right:  # the order depends on the collation
            return comparison != "=" or _may_collate_equal(*texts)
    return _OPERATORS[comparison](left, right)


def _may_collate_equal(left: str, right: str) -> bool:
    """A collation may ignore case, trailing spaces, accents and control characters."""
    both = left + right
    if not (both.isascii() and both.isprintable()):
        return True
    return left.rstrip().lower() == right.rstrip().lower()


def _comparable(value: Any) -> float | str:
    """Normalize a value: numbers and booleans to floats, and timestamps to one format."""
    text = {"t": "1", "f": "0", "True": "1", "False": "0"}.get(str(value), str(value))
    try:
        return float(text)
    except ValueError:
        return text.replace("T", " ")[:19] if _DATE.match(text) else text
