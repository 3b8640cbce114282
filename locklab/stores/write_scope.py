"""Determine which tables a statement can change, so that the others need not be reread.

The result is a superset. Where the targets of a write are uncertain, every identifier that matches
a table counts as one. Statements that use triggers or stored routines are assumed to have been
rejected.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping

from locklab.sql import POSTGRESQL, Statement
from locklab.stores.atomicity import WRITE_VERBS

_NON_WRITING_VERBS = {
    *("SELECT", "VALUES", "DO", "SET", "GET", "SHOW", "LOCK", "UNLOCK"),
    *("BEGIN", "START", "COMMIT", "END", "ROLLBACK", "SAVEPOINT", "RELEASE"),
}


class WriteScope:
    """The paths along which a write spreads. The backend fills them in, with names in lower case.

    Attributes:
        parts: each view, with the names in its definition, and each table, with its parent and
            child tables.
        on_update, on_delete: each table, with the tables that its foreign key actions change.
        opaque: the names through which a write may reach any table.
    """

    def __init__(self, tables: Iterable[str]) -> None:
        self.tables = frozenset(tables)
        self.parts: defaultdict[str, set[str]] = defaultdict(set)
        self.on_update: defaultdict[str, set[str]] = defaultdict(set)
        self.on_delete: defaultdict[str, set[str]] = defaultdict(set)
        self.opaque: set[str] = set()

    def of(self, statement: Statement, *, may_change_keys: bool = True) -> frozenset[str]:
        """Return the tables whose rows or ID counters the statement may change."""
        updates = may_change_keys and "update" in statement.names
        if statement.dialect.name == POSTGRESQL.name:
            return self._spread(
                _postgresql_targets(statement), updates, statement.contains("delete")
            )
        if statement.verb in _NON_WRITING_VERBS:
            return frozenset()
        deletes = bool(statement.names & {"delete", "replace", "truncate"})
        names = self._spread(statement.names, updates, deletes)
        # How a name outside ASCII is spelled depends on the client's character set.
        if names & self.opaque or not all(map(str.isascii, names)):
            return self.tables
        return self.tables & names or self.tables

    def _spread(self, targets: Iterable[str], updates: bool, deletes: bool) -> frozenset[str]:
        on_update = self.on_update if updates or deletes else {}  # SET NULL is also an update
        on_delete = self.on_delete if deletes else {}
        return frozenset(reachable(targets, self.parts, on_update, on_delete))


def _postgresql_targets(statement: Statement) -> frozenset[str]:
    """PostgreSQL workers cannot run DDL, and each write names exactly one target."""
    if statement.verb not in {*WRITE_VERBS, "EXPLAIN"}:
        return frozenset()
    return statement.names if statement.access.problem else statement.access.tables_written


def reachable(start: Iterable[str], *paths: Mapping[str, set[str]]) -> set[str]:
    """Return the names and everything that the paths lead to from them."""
    names = frontier = set(start)
    while frontier:
        frontier = {to for path in paths for name in frontier for to in path.get(name, ())} - names
        names = names | frontier
    return names
