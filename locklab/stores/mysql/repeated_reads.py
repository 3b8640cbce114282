"""Recognize a read whose reply is already known, so that the server need not be restored for it.

Outside a transaction, a plain SELECT takes no row locks and sees only committed rows. So
`SELECT stock FROM items` has the same reply in all states that differ only in `orders`.
"""

from collections.abc import Hashable

from locklab.engine.model.commands import statement_of
from locklab.engine.search.footprints import PURE_FUNCTIONS
from locklab.stores.mysql.catalog import Catalog
from locklab.stores.mysql.client_settings import decode_client_settings
from locklab.stores.mysql.committed import Committed
from locklab.stores.mysql.read_views import is_simple
from locklab.stores.server_store import Snapshot
from locklab.stores.sessions import HistoryEntry
from locklab.stores.transactions import is_plain_read


def read_key(entry: HistoryEntry, state: Snapshot, catalog: Catalog, isolation: str) -> Hashable:
    """Return all that determines the reply to a program's read, or None if the server must run it.

    Args:
        isolation: the default isolation level.
    """
    committed = state.committed
    assert isinstance(committed, Committed)
    if not is_plain_read(entry.argv) or entry.session in state.sessions:
        return None
    client, statement = decode_client_settings(entry.argv), statement_of(entry.argv)
    if client is None or (client.isolation or isolation) == "READ UNCOMMITTED":
        return None
    if statement.functions - PURE_FUNCTIONS or statement.clock_calls or statement.variables:
        return None
    # DDL that is still waiting could block the read.
    if not all(is_simple(each.argv) for each in (*state.history, entry)):
        return None
    if catalog.layouts != committed.layouts or not (related := catalog.related_tables(statement)):
        return None
    layouts = tuple(layout for layout in committed.layouts if layout.name.lower() in related)
    names = {layout.name for layout in layouts}
    rows = tuple(table.rows for table in committed.tables if table.name in names)
    # Uncommitted rows can change the query plan, and with it the order of the result.
    writes = tuple(
        each for each in state.history if catalog.writes(statement_of(each.argv)).tables & names
    )
    return entry.argv, layouts, rows, writes
