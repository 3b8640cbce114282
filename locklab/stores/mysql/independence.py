"""Merge histories that differ only in the order of statements on unrelated tables.

A queue worker runs several transactions in a row. While those of two workers overlap, the database
is never idle, so every interleaving would otherwise have its own history and be a separate state.

Statements of different sessions commute unless they use the same table, or one may create a read
view and the other commits. The end of a transaction counts as using all of its tables. A history
with any statement of unknown effect is left unchanged.

A write that deletes a row or changes a key uses every table that foreign keys connect to its own.
An INSERT only takes shared locks in its parent tables, so inserts into `payments` and `shipments`
can commute although both refer to `orders`.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from locklab.engine.model.commands import statement_of
from locklab.stores.mysql.catalog import Catalog
from locklab.stores.mysql.client_settings import ClientSettings, decode_client_settings
from locklab.stores.mysql.committed import Committed
from locklab.stores.mysql.read_views import is_simple
from locklab.stores.sessions import HistoryEntry
from locklab.stores.transactions import in_transaction_after

History = tuple[HistoryEntry, ...]


class _Footprint(NamedTuple):
    """What an entry may affect. `counters` names the tables whose AUTO_INCREMENT may advance."""

    entry: HistoryEntry
    tables: frozenset[str]
    parents: frozenset[str]
    counters: frozenset[str]
    creates_view: bool
    ends_transaction: bool

    def commutes_with(self, other: _Footprint) -> bool:
        # The order of two shared locks could affect which deadlock InnoDB finds first.
        both_keep_locks = not (self.ends_transaction or other.ends_transaction)
        return not (
            self.entry.session == other.entry.session
            or self.tables & (other.tables | other.parents)
            or self.parents & other.tables
            or (both_keep_locks and self.parents & other.parents)
            or (self.creates_view and other.ends_transaction)
            or (other.creates_view and self.ends_transaction)
        )


def sort_independent(history: History, catalog: Catalog) -> History:
    """Sort by session where statements commute, up to the first one that blocked."""
    end = next((n for n, entry in enumerate(history) if not entry.immediate), len(history))
    ordered: list[_Footprint] = []
    for new in _footprints(history[:end], catalog):
        position = len(ordered)
        for index in reversed(range(len(ordered))):
            if not new.commutes_with(ordered[index]):
                break
            if new.entry.session < ordered[index].entry.session:
                position = index
        ordered.insert(position, new)
    return (*(each.entry for each in ordered), *history[len(ordered) :])


def drop_finished(
    base: Committed, history: History, committed: Committed, catalog: Catalog, isolation: str
) -> tuple[Committed, History]:
    """Move finished transactions into the base if they could have preceded the one that is open.

    Assumes that no session is waiting or holds a named lock. `isolation` is the default level.
    """
    footprints = _footprints(history, catalog)
    ends = {each.entry.session: n for n, each in enumerate(footprints) if each.ends_transaction}
    finished: list[_Footprint] = []
    unfinished: list[_Footprint] = []
    unprotected: list[_Footprint] = []
    clients = (decode_client_settings(entry.argv) or ClientSettings() for entry in history)
    locks_gaps = all((client.isolation or isolation) == "REPEATABLE READ" for client in clients)
    for index, each in enumerate(footprints):
        if index > ends.get(each.entry.session, -1):
            unfinished.append(each)
            if not (locks_gaps and _locks_by_primary_key(each, catalog)):
                unprotected.append(each)
        elif all(map(each.commutes_with, unprotected)):
            finished.append(each)
        else:
            return base, history
    advanced = {name for each in unfinished for name in each.counters}
    if (
        not finished
        or len({each.entry.session for each in unfinished if each.tables}) > 1
        or not all(each.entry.immediate for each in unfinished)
        or any(each.counters & advanced for each in finished)
    ):
        return base, history
    # Counters are not transactional, and the replay will advance them again.
    counters = dict(committed.counters) | {name: n for name, n in base.counters if name in advanced}
    rebased = replace(committed, counters=tuple(counters.items()))
    return rebased, tuple(each.entry for each in unfinished)


def _locks_by_primary_key(footprint: _Footprint, catalog: Catalog) -> bool:
    """Whether it locked the only row that it read, so that later commits cannot have changed it."""
    statement = statement_of(footprint.entry.argv)
    if footprint.creates_view or any(map(statement.contains, ("skip", "nowait", "wait"))):
        return False
    access = statement.access
    return statement.verb in ("SELECT", "UPDATE", "DELETE") and any(
        {layout.columns[position].lower() for position in layout.keys} == set(access.fixed_columns)
        for layout in catalog.layouts
        if layout.keys and layout.name.lower() == access.target
    )


def _footprints(history: Sequence[HistoryEntry], catalog: Catalog) -> list[_Footprint]:
    """Return the footprint of each entry, or [] if any of them is unknown."""
    footprints = []
    used: dict[str, frozenset[str]] = {}  # the tables of each open transaction
    for entry in history:
        # An autocommit statement that blocked commits at a point that the history does not show.
        if not is_simple(entry.argv) or not (entry.immediate or entry.session in used):
            return []
        statement, is_open = statement_of(entry.argv), in_transaction_after(entry.argv)
        if (tables := catalog.related_tables(statement)) is None or statement.contains("chain"):
            return []
        parents = catalog.checked_parents(statement)
        if is_open is False:
            tables = used.pop(entry.session, tables)
        elif is_open or entry.session in used:
            used[entry.session] = used.get(entry.session, tables) | tables | parents
        access, writes = statement.access, catalog.writes(statement)
        keeps_counters = writes.in_place or statement.verb == "DELETE"
        footprints.append(
            _Footprint(
                entry,
                tables,
                parents,
                counters=frozenset() if keeps_counters else writes.tables,
                creates_view=access.compound
                or (bool(access.tables_read) and (statement.verb != "SELECT" or not access.locks)),
                ends_transaction=entry.session not in used,
            )
        )
    return footprints
