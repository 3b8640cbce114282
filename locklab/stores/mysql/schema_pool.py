"""Cache several copies of the schema, each in a different store state.

Restoring a state costs more than running the next statement. The search reaches most states by
several paths, so a copy is often already in the required state.

Copies share server-wide state: named locks, and the purging of deleted rows that a read view may
still need. The store stops using the pool as soon as a statement could depend on either.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

from locklab.engine.model.commands import Argv, statement_of
from locklab.stores.mysql.catalog import Layout
from locklab.stores.mysql.client_settings import Isolation, decode_client_settings
from locklab.stores.mysql.dialect import count_get_lock_calls
from locklab.stores.mysql.server import MariaServer
from locklab.stores.mysql.tables import Workspace, acquire_spare, release
from locklab.stores.server_store import Snapshot
from locklab.stores.sessions import Sessions

#: Add a copy after this many cache misses, up to the maximum.
_MISSES_PER_COPY, MAX_COPIES = 6, 8
#: Statements that neither delete rows nor change the schema.
_POOLABLE_VERBS = {b"SELECT", b"INSERT", b"UPDATE", b"BEGIN", b"START", b"COMMIT", b"ROLLBACK"}


class SchemaCopy(NamedTuple):
    """One copy of the tables, its sessions, and its current state if known."""

    workspace: Workspace
    sessions: Sessions
    snapshot: Snapshot | None


class SchemaPool:
    """The idle copies, least recently used first."""

    def __init__(self, server: MariaServer, statements: Sequence[str], level: Isolation) -> None:
        self._definition = server, statements, level
        self._idle: list[SchemaCopy] = []
        self._misses = 0

    def exchange(self, in_use: SchemaCopy, fingerprint: Any) -> SchemaCopy:
        """Swap `in_use` for the copy in the given state or, failing that, one to restore."""
        idle = self._idle
        chosen = next(
            (copy for copy in idle if copy.snapshot and copy.snapshot.fingerprint == fingerprint),
            None,
        )
        if chosen is None:
            self._misses += 1
            workspace = None
            if len(idle) + 1 < MAX_COPIES:
                workspace = acquire_spare(
                    *self._definition, make=self._misses % _MISSES_PER_COPY == 0
                )
            if workspace is None and not idle:
                return in_use
            chosen = SchemaCopy(workspace, Sessions(workspace, 0), None) if workspace else idle[0]
        idle[:] = [*(copy for copy in idle if copy is not chosen), in_use]
        return chosen

    def release_all(self) -> None:
        """Release the workspaces of all idle copies."""
        while self._idle:
            release(self._idle.pop().workspace)


def is_safe_to_pool(argv: Argv, layouts: Sequence[Layout]) -> bool:
    """Return whether a statement is independent of the state that the copies share."""
    if argv[0] not in _POOLABLE_VERBS or decode_client_settings(argv) is not None:
        return False
    statement = statement_of(argv)
    if statement.access.problem:
        return False
    if count_get_lock_calls(statement) or any(layout.indexed for layout in layouts):
        return False
    keys = {layout.columns[position].lower() for layout in layouts for position in layout.keys}
    return not keys & statement.access.assigned_columns
