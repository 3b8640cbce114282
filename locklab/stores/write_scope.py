"""Determine which tables a statement can change, so that the others need not be reread.

The result is a superset, because every identifier that matches a table counts as a reference.
Statements that use triggers or stored routines are assumed to have been rejected.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping

from locklab.sql import Statement

_NON_WRITING_VERBS = {
    *("SELECT", "VALUES", "DO", "SET", "GET", "SHOW", "LOCK", "UNLOCK"),
    *("BEGIN", "START", "COMMIT", "END", "ROLLBACK", "SAVEPOINT", "RELEASE"),
}


class WriteScope:
    """The paths along which a write spreads. The backend fills them in, with names in lower case.

    Attributes:
        views: each view, with the identifiers and keywords in its definition.
        on_update, on_delete: each table, with the tables that its foreign key actions change.
        opaque: the names through which a write may reach any table.
    """

    def __init__(self, tables: Iterable[str]) -> None:
        self.tables = frozenset(tables)
        self.views: defaultdict[str, set[str]] = defaultdict(set)
        self.on_update: defaultdict[str, set[str]] = defaultdict(set)
        self.on_delete: defaultdict[str, set[str]] = defaultdict(set)
        self.opaque: set[str] = set()

    def of(self, statement: Statement, *, may_change_keys: bool = True) -> frozenset[str]:
        """Return the tables whose rows or ID counters the statement may change."""
        if statement.verb in _NON_WRITING_VERBS:
            return frozenset()
        names = _reachable(statement.names, [self.views])
        if may_change_keys and "update" in names:
            names = _reachable(names, [self.on_update])
        if names & {"delete", "replace", "truncate"}:  # ON DELETE SET NULL is also an update
            names = _reachable(names, [self.on_update, self.on_delete])
        # How a name outside ASCII is spelled depends on the client's character set.
        if names & self.opaque or not all(map(str.isascii, names)):
            return self.tables
        return self.tables & names or self.tables


def _reachable(start: Iterable[str], paths: Iterable[Mapping[str, set[str]]]) -> set[str]:
    names = frontier = set(start)
    while frontier:
        frontier = {to for path in paths for name in frontier for to in path.get(name, ())} - names
        names = names | frontier
    return names
