"""Read the committed rows of tables, in a form from which they can be restored exactly.

Decoding rows in Python is much slower than scanning them on the server. The rows of a large table
are therefore divided into buckets by primary key, and only those with a new checksum are fetched.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain
from typing import Any

from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.catalog import Layout
from locklab.stores.mysql.dialect import quoted
from locklab.stores.rows import Row, Table

#: Beyond this many rows, it pays to transfer only the differences.
LARGE_TABLE_ROWS = 1_000
_BUCKETS = 256


class TableReader:
    """Reads tables. Equal contents are always read in the same way, so the row order is stable."""

    def __init__(self, session: Backend, layouts: Iterable[Layout]) -> None:
        self._session = session
        self._large = {layout.name for layout in layouts if layout.keys and self._is_large(layout)}
        #: The tables that were small at first, but large when they were last read.
        self._grown: set[str] = set()
        #: (table, bucket, checksum) -> rows.
        self._buckets: dict[tuple[Any, ...], list[Row]] = {}

    def _is_large(self, layout: Layout) -> bool:
        sql = f"SELECT 1 FROM {quoted(layout.name)} LIMIT 1 OFFSET {LARGE_TABLE_ROWS}"
        return layout.engine == "InnoDB" and bool(self._session.run_sql(sql)[0])

    def read(self, layouts: Sequence[Layout]) -> list[Table]:
        return [Table(each.name, each.columns, each.keys, self._rows(each)) for each in layouts]

    def _rows(self, layout: Layout) -> tuple[Row, ...]:
        if layout.keys and layout.name in self._large:
            return tuple(self._read_buckets(layout))
        can_use_buckets = bool(layout.keys) and layout.engine == "InnoDB"
        if can_use_buckets and layout.name in self._grown and self._is_large(layout):
            return tuple(self._read_buckets(layout))
        self._grown.discard(layout.name)
        rows = tuple(self._read_all(layout))
        if can_use_buckets and len(rows) > LARGE_TABLE_ROWS:
            self._grown.add(layout.name)
            return tuple(self._read_buckets(layout))
        return rows

    def _read_all(self, layout: Layout) -> Iterable[Row]:
        sql = f"SELECT {', '.join(_values(layout))} FROM {quoted(layout.name)}"
        rows = enumerate(self._session.run_sql(sql)[0], start=1)
        # Numbering rows that have a key would make a deletion appear to change all later rows.
        return ((0 if layout.keys else number, *row) for number, row in rows)

    def _read_buckets(self, layout: Layout) -> Iterable[Row]:
        table, values = quoted(layout.name), _values(layout)
        keys = [quoted(layout.columns[position]) for position in layout.keys]
        bucket = f"CRC32({_serialized(keys)}) % {_BUCKETS}"
        digest = f"CAST(CONV(LEFT(SHA2({_serialized(values)}, 256), 16), 16, 10) AS UNSIGNED)"
        sql = f"SELECT {bucket}, BIT_XOR({digest}) FROM {table} GROUP BY 1 ORDER BY 1"
        versions = {row[0]: (table, *row) for row in self._session.run_sql(sql)[0]}
        if new := [number for number, version in versions.items() if version not in self._buckets]:
            fetched: defaultdict[tuple[Any, ...], list[Row]] = defaultdict(list)
            for number, *row in self._session.run_sql(
                f"SELECT {bucket}, {', '.join(values)} FROM {table} "
                f"WHERE {bucket} IN ({', '.join(new)}) ORDER BY {', '.join(keys)}"
            )[0]:
                fetched[versions[number]].append((0, *row))
            self._buckets |= fetched
        return chain.from_iterable(self._buckets[version] for version in versions.values())


def _values(layout: Layout) -> list[str]:
    """Return an expression for each column. `SELECT *` would omit the invisible ones."""
    return [
        # The server rounds a FLOAT to six digits, which may denote a different value.
        f"IF(CAST(CONCAT({name}) AS FLOAT) = {name}, CONCAT({name}), CONCAT({name} + 0e0))"
        if kind.split()[0] == "float"
        else name
        for name, kind in zip(map(quoted, layout.columns), layout.types, strict=True)
    ]


def _serialized(expressions: Iterable[str]) -> str:
    literals = (f"QUOTE(CAST({expression} AS BINARY))" for expression in expressions)
    return f"CONCAT_WS(',', {', '.join(literals)})"
