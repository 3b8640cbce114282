"""Describe each state of a database by how it differs from the initial rows.

A backend creates one `Baseline` after loading the schema. It passes each table that it rereads
through `Baseline.share`, reuses the `Table` objects of all others, and gets a state's contents from
`Baseline.contents`. Hashing and comparing a table that was not reread then take constant time.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property, partial
from itertools import accumulate, chain, filterfalse
from typing import Any

from locklab.engine.model.contents import LayeredContents, Page
from locklab.engine.model.store import Contents, Key, index_by_name
from locklab.stores.rows import Row, Table, row_contents, row_key

#: The smallest tables stay out of the seed, up to this many rows in total.
_OVERLAY_ROWS = 100
_PAGE_ROWS = 256


class _Rows(tuple[Row, ...]):
    """Rows that are hashed only once."""

    @cached_property
    def _hash(self) -> int:
        return super().__hash__()

    def __hash__(self) -> int:
        return self._hash


class Baseline:
    """The initial tables of a database.

    Attributes:
        tables: the tables to use for the initial state.
        seed: the rows that all states share. Empty for a small database.
    """

    def __init__(self, tables: Iterable[Table]) -> None:
        self.tables = tuple(table._replace(rows=_Rows(table.rows)) for table in tables)
        by_size = sorted(self.tables, key=lambda table: len(table.rows))
        totals = accumulate(len(table.rows) for table in by_size)
        self._seeded = {
            table.name: table
            for table, total in zip(by_size, totals, strict=True)
            if total > _OVERLAY_ROWS
        }
        self.seed = SeedRows(self._seeded)
        self._versions = {table: table for table in self.tables}
        self._initial_rows = cache(lambda name: {row: row for row in self._seeded[name].rows})
        self._changes = cache(self._find_changes)
        self._entries: defaultdict[Table, dict[Row, tuple[str, Key]]] = defaultdict(dict)

    def share(self, table: Table) -> Table:
        """Return an equal table that shares its memory with earlier versions."""
        if table.name not in self._seeded:
            return table
        initial = self._initial_rows(table.name)
        table = table._replace(rows=_Rows(map(initial.get, table.rows, table.rows)))
        return self._versions.setdefault(table, table)

    def contents(self, tables: Sequence[Table]) -> Contents:
        """Return all rows of a state by name."""
        if not self._seeded:
            return index_by_name(chain.from_iterable(map(self._row_contents, tables)))
        dropped = self._seeded.keys() - {table.name for table in tables}
        entries: dict[str, Key] = {}
        stale: set[str] = set()
        for table in (*tables, *(self._seeded[name]._replace(rows=()) for name in dropped)):
            added, removed = self._changes(table)
            entries |= added
            stale |= removed
        return LayeredContents(entries, (self.seed,), frozenset(stale))

    def _row_contents(self, table: Table) -> Iterable[tuple[str, Key]]:
        """Like `row_contents`, but states share the entry of a row, so they compare quickly."""
        if len(table.rows) <= _OVERLAY_ROWS:
            return row_contents(table)
        entries = self._entries[table._replace(rows=())]
        new = _without(entries, table.rows)
        entries.update(zip(new, row_contents(table._replace(rows=new)), strict=True))
        return map(entries.__getitem__, table.rows)

    def _find_changes(self, table: Table) -> tuple[dict[str, Key], set[str]]:
        """Return the rows that are not in the seed, and the names of the seed's outdated rows."""
        initial = self._seeded.get(table.name, table._replace(rows=()))
        if table == initial:
            return {}, set()
        same_layout = (table.columns, table.keys) == (initial.columns, initial.keys)
        common = set(initial.rows).intersection(table.rows if same_layout else ())
        added, removed = (
            dict(self._row_contents(side._replace(rows=_without(common, side.rows))))
            for side in (table, initial)
        )
        return added, set(removed)


def _without(known: Container[Row], rows: Iterable[Row]) -> tuple[Row, ...]:
    return tuple(filterfalse(known.__contains__, rows))


class SeedRows:
    """The `Seed` of a database. A table is indexed when one of its rows is first looked up."""

    def __init__(self, tables: Mapping[str, Table]) -> None:
        self._tables = tables
        self._index = cache(lambda table: {row_key(table, row): row for row in table.rows})
        self._prefixed: dict[str, SeedRows] = {}

    def __len__(self) -> int:
        return sum(len(table.rows) for table in self._tables.values())

    def get(self, name: str) -> Key | None:
        end = -1
        while (end := name.find(" ", end + 1)) >= 0:  # a table's name may contain spaces too
            table = self._tables.get(name[:end])
            if table and (row := self._index(table).get(name[end + 1 :])):
                return dict(row_contents(table._replace(rows=(row,))))[name]
        return None

    def prefixed(self, prefix: str) -> SeedRows:
        if prefix not in self._prefixed:
            tables = (table._replace(name=prefix + name) for name, table in self._tables.items())
            self._prefixed[prefix] = SeedRows({table.name: table for table in tables})
        return self._prefixed[prefix]

    @cached_property
    def pages(self) -> list[Page]:
        return [page for table in self._tables.values() for page in _pages(table)]


def _pages(table: Table) -> Iterator[Page]:
    for start in range(0, len(table.rows), _PAGE_ROWS):
        rows = table.rows[start : start + _PAGE_ROWS]
        text = "\n".join(map(_searchable, set[Any]().union(*rows)))
        part = table._replace(rows=rows)
        yield Page(f"{table.name} ", text, partial(row_contents, part), partial(_columns, part))


def _columns(table: Table) -> Iterable[tuple[str, Iterable[Any]]]:
    _, *values = zip(*table.rows, strict=True)
    return zip(table.columns, values, strict=True)


def _searchable(value: Any) -> str:
    return f"{value.decode('latin-1')}\n{value.hex()}" if isinstance(value, bytes) else str(value)
