"""Read and restore the committed data, visiting only the tables that may have changed."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from locklab.engine.model.errors import NotModelled
from locklab.engine.model.store import Contents
from locklab.sql import Statement
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.catalog import Catalog, Layout, only_inserts
from locklab.stores.mysql.counters import read_counter, set_counter
from locklab.stores.mysql.dialect import quoted
from locklab.stores.mysql.sequences import Sequences
from locklab.stores.mysql.table_reader import TableReader
from locklab.stores.mysql.table_writer import RESTORE_SQL_MODE, TableWriter
from locklab.stores.rows import Table
from locklab.stores.seed_rows import Baseline

#: By how much a TINYINT counter skips ahead, since it overflows after 127.
_TINY_STEPS = range(30, 97)


@dataclass(frozen=True, eq=False)
class Committed:
    """The committed data: table definitions, rows, AUTO_INCREMENT counters and sequences."""

    layouts: tuple[Layout, ...]
    tables: tuple[Table, ...]
    counters: tuple[tuple[str, int], ...]
    baseline: Baseline = field(default_factory=lambda: Baseline(()))

    @cached_property
    def fingerprint(self) -> Any:
        create_sql = tuple(layout.create_sql for layout in self.layouts)
        return create_sql, tuple(table.rows for table in self.tables), self.counters

    @cached_property
    def contents(self) -> Contents:
        return self.baseline.contents(self.tables)

    def with_tables_of(self, other: Committed, names: Collection[str]) -> Committed:
        """Take the rows and counters of the named tables from another state."""
        taken = {table.name: table for table in other.tables if table.name in names}
        tables = tuple(taken.get(table.name, table) for table in self.tables)
        counters = dict(self.counters) | {name: n for name, n in other.counters if name in names}
        return replace(self, tables=tables, counters=tuple(counters.items()))

    def with_skipped_ids(self, offsets: Iterator[int]) -> Committed:
        tiny = {
            layout.name
            for layout in self.layouts
            if layout.keys and layout.types[layout.keys[0]].startswith("tinyint")
        }
        counters = tuple(
            (name, value + (_TINY_STEPS[step % len(_TINY_STEPS)] if name in tiny else step))
            for (name, value), step in zip(self.counters, offsets, strict=False)
        )
        return replace(self, counters=counters)


class DataTracker:
    """Follows the data of a freshly loaded database.

    Args:
        session: the administrative connection.
        backends: all other connections that can write. The list may grow.
    """

    def __init__(self, session: Backend, backends: Sequence[Backend]) -> None:
        self._session, self._backends = session, backends
        session.run_sql(f"{RESTORE_SQL_MODE}, foreign_key_checks = 0")
        for backend in backends:
            backend.sent, backend.changes_tables = {}, False
        self.catalog = Catalog(session)
        layouts = self.catalog.layouts
        self._sequences = Sequences(session)
        self._reader = TableReader(session, layouts)
        self._baseline = Baseline(self._reader.read(layouts))
        counters = tuple(sorted(self._read_counters(layouts).items()))
        self.initial = Committed(layouts, self._baseline.tables, counters, self._baseline)
        #: The data at the last read or restore. None if everything must be reread.
        self._known: Committed | None = self.initial
        #: For each connection, the tables with writes that `_known` may not include.
        self._unread: defaultdict[Backend, set[str]] = defaultdict(set)
        #: The tables that must be rebuilt even if their rows turn out to be unchanged.
        self._needs_rebuild: set[str] = set()
        #: The tables that may have been written since the last restore.
        self._written: set[str] = set()

    def reject_unrestorable(self, statement: Statement) -> None:
        """Raise `NotModelled` if the statement may change a system-versioned table."""
        for layout in self.catalog.layouts:
            if layout.is_versioned and layout.name in self.catalog.writes(statement).tables:
                raise NotModelled(
                    f'"{statement}" may change the system-versioned table {layout.name}, whose '
                    "history cannot be restored between schedules. Add this to the end of the "
                    f"schema: ALTER TABLE {quoted(layout.name)} DROP SYSTEM VERSIONING."
                )

    def _collect_writes(self) -> None:
        for backend in self._backends:
            if backend.changes_tables:
                self._known, backend.changes_tables = None, backend.running
            for statement in backend.sent.values():
                tables, in_place = self.catalog.writes(statement)
                # Rolling back an INSERT removes its index entries at once, without a purge.
                keeps_entries = in_place or only_inserts(statement)
                self._written |= tables
                self._unread[backend] |= tables
                self._needs_rebuild.update(
                    layout.name
                    for layout in self.catalog.layouts
                    if layout.name in tables and _leaves_traces(layout, keeps_entries)
                )
            backend.sent = {}

    def read(self) -> Committed:
        self._collect_writes()
        if self._known is None:
            self.catalog = Catalog(self._session)
        known, layouts = self._known or Committed((), (), ()), self.catalog.layouts
        tables = {table.name: table for table in known.tables}
        unread = set[str]().union(*self._unread.values())
        stale = [layout for layout in layouts if layout.name in unread or layout.name not in tables]
        tables |= {table.name: self._baseline.share(table) for table in self._reader.read(stale)}
        counters = tuple(sorted((dict(known.counters) | self._read_counters(stale)).items()))
        self._known = Committed(layouts, tuple(tables.values()), counters, self._baseline)
        for backend, names in self._unread.items():
            if backend.idle:  # otherwise its writes may yet be committed
                names.clear()
        return self._known

    def _read_counters(self, layouts: Sequence[Layout]) -> dict[str, int]:
        counters = {
            layout.name: read_counter(self._session, layout)
            for layout in layouts
            if layout.auto_increment and not layout.is_versioned
        }
        return counters | {name: int(value) for name, value in self._sequences.read()}

    def restore(self, wanted: Committed, current: Committed | None) -> list[Layout]:
        """Restore the data, and return the tables that had to be created.

        Args:
            current: the data that is committed now, if the caller knows it.
        """
        self._collect_writes()
        if current is None or self._known is None:
            current = self.read()
        self._known = None  # in case this is interrupted
        present = dict(zip(current.layouts, current.tables, strict=True))
        counters, old_counters = dict(wanted.counters), dict(current.counters)
        # An INSERT advances the counter even if it is rolled back, which `current` may not show.
        old_counters |= self._read_counters([old for old in present if old.name in self._written])
        for layout in present.keys() - wanted.layouts:
            self._session.run_sql(f"DROP TABLE {quoted(layout.name)}")
        for layout, table in zip(wanted.layouts, wanted.tables, strict=True):
            name, writer = layout.name, TableWriter(self._session, layout)
            if resets_counter := layout not in present:
                writer.create(table.rows)
            else:
                has_used_ids = old_counters.get(name, 0) > counters.get(name, 0)
                rebuild = name in self._needs_rebuild or (has_used_ids and name in self._written)
                resets_counter = writer.restore(present[layout].rows, table.rows, rebuild=rebuild)
            if name in counters and (resets_counter or counters[name] != old_counters[name]):
                set_counter(self._session, layout, counters[name])
        self._sequences.restore(counters)  # last, because `set_counter` evaluates column defaults
        if wanted.layouts != self.catalog.layouts:
            self.catalog = Catalog(self._session, wanted.layouts)
        self._unread.clear()
        self._needs_rebuild.clear()
        self._written.clear()
        self._known = wanted
        return [layout for layout in wanted.layouts if layout not in present]


def _leaves_traces(layout: Layout, keeps_entries: bool) -> bool:
    """Whether a write may have effects that the committed rows do not show.

    These are deleted index entries, and rows that an engine cannot roll back.
    """
    moves_entries = not keeps_entries and bool(layout.indexed or layout.auto_increment)
    return moves_entries or layout.engine != "InnoDB"
