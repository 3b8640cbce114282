"""Convert table rows to the named entries that traces and invariants use, such as "account 1"."""

import functools
from collections.abc import Iterable
from typing import Any, NamedTuple

from locklab.engine.model.formatting import has_display_name
from locklab.engine.model.secret_names import is_secret_column
from locklab.engine.model.secret_values import remember
from locklab.engine.model.store import Key, TableRow
from locklab.sql.statement import literal

#: (row number, *values). The number identifies the row only if the table has no primary key.
Row = tuple[Any, ...]


class Table(NamedTuple):
    """A table's committed rows. `keys` holds the positions of the primary key columns."""

    name: str
    columns: tuple[str, ...]
    keys: tuple[int, ...]
    rows: tuple[Row, ...]


def row_contents(table: Table) -> Iterable[tuple[str, Key]]:
    """Yield each row's name (table and primary key) with an entry for its values."""
    named_by = tuple(table.columns[position] for position in table.keys)
    for numbered in table.rows:
        _, *values = numbered
        non_key = [position for position in range(len(values)) if position not in table.keys]
        text = ", ".join(
            f"{table.columns[position]} {_text(values[position])}" for position in non_key
        )
        if len(non_key) == 1:
            text = _text(values[non_key[0]])
        row = TableRow(row_key(table, numbered), table.columns, tuple(values))
        name = f"{table.name} {row.key}"
        entry = Key(
            text, value=repr(values), expires_at_ms=None, row=True, named_by=named_by, table_row=row
        )
        yield name, entry


def remember_secrets(table: str, column: str, values: Iterable[Any]) -> None:
    """Keep the values of a column such as `password` out of reports.

    A number is more likely to be a fencing token, and a worker's random token already has a label.
    """
    for value in values if is_secret_column(table, column) else ():
        text = value.decode(errors="backslashreplace") if isinstance(value, bytes) else value
        if isinstance(text, str) and not has_display_name(text):
            remember(column, text)


@functools.cache
def has_secret_column(table: str, columns: tuple[str, ...]) -> bool:
    return any(is_secret_column(table, column) for column in columns)


@functools.lru_cache(maxsize=64)  # Most states share their tables, which can be large.
def remember_secrets_of(table: Table) -> None:
    for position, column in enumerate(table.columns, 1):
        remember_secrets(table.name, column, (row[position] for row in table.rows))


def row_key(table: Table, row: Row) -> str:
    """Return a row's primary key, or else its number, as text that identifies the row.

    >>> row_key(Table("person", ("first", "last"), (0, 1), ()), (1, "Mary Ann", "Lee"))
    "'Mary Ann' Lee"
    """
    parts = [_text(row[position + 1]) for position in table.keys] or [str(row[0])]
    return parts[0] if len(parts) == 1 else " ".join(map(_quote_key_part, parts))


def _quote_key_part(text: str) -> str:
    """Quote a part of a composite key if its boundaries would otherwise be ambiguous."""
    if text and " " not in text and not text.startswith("'"):
        return text
    return literal(text)


def _text(value: Any) -> str:
    if value is None:
        return "NULL"
    return f"x'{value.hex()}'" if isinstance(value, bytes) else str(value)
