"""Recognize a write whose result is already known, so that the server need not be restored for it.

An autocommit statement depends only on the tables that it can read or lock, provided that no open
transaction uses them. So the `UPDATE sessions` that ends every request has the same reply and the
same effect in all states that differ only in `orders`.
"""

from collections.abc import Hashable
from typing import NamedTuple

from locklab.engine.model.commands import Argv, statement_of
from locklab.stores.mysql.catalog import Catalog
from locklab.stores.mysql.committed import Committed
from locklab.stores.mysql.read_views import is_simple
from locklab.stores.server_store import Snapshot
from locklab.stores.sessions import HistoryEntry
from locklab.stores.transactions import is_plain_read


class IsolatedWrite(NamedTuple):
    """A statement, with all that determines its result.

    Attributes:
        tables: those that it may read, lock or change.
        data: their definitions, rows and counters before it runs.
    """

    argv: Argv
    tables: frozenset[str]
    data: Hashable


def isolated_write(entry: HistoryEntry, state: Snapshot, catalog: Catalog) -> IsolatedWrite | None:
    """Describe a write or locking read, or return None if another session could be involved."""
    committed = state.committed
    assert isinstance(committed, Committed)
    # With two open sessions, one may be waiting for the other, which only the server can tell.
    if entry.session in state.sessions or len(state.sessions) > 1 or is_plain_read(entry.argv):
        return None
    if not all(is_simple(each.argv) for each in (*state.history, entry)):
        return None
    if catalog.layouts != committed.layouts or not (used := _tables_of(entry, catalog)):
        return None
    for earlier in state.history:
        if earlier.session in state.sessions:
            tables = _tables_of(earlier, catalog)
            if tables is None or tables & used:
                return None
    layouts = tuple(layout for layout in committed.layouts if layout.name.lower() in used)
    names = frozenset(layout.name for layout in layouts)
    rows = tuple(table.rows for table in committed.tables if table.name in names)
    counters = tuple(each for each in committed.counters if each[0] in names)
    return IsolatedWrite(entry.argv, names, (layouts, rows, counters))


def _tables_of(entry: HistoryEntry, catalog: Catalog) -> frozenset[str] | None:
    statement = statement_of(entry.argv)
    related = catalog.related_tables(statement)
    return None if related is None else related | catalog.checked_parents(statement)
