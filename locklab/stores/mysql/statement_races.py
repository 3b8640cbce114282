"""Detect races within MySQL statements, which no schedule covers.

A schedule runs statements one at a time, but a real server overlaps them. That is harmless if each
needs only one row. It matters in four cases:

* Two statements lock several rows, or a row and its index entry, in different orders. They can
  deadlock (error 1213).
* At READ COMMITTED, a locking scan releases rows that do not match and sees new commits in the rows
  still ahead. It can miss the first of two changes and see the second.
* NOWAIT or SKIP LOCKED reaches a row that an autocommit statement has briefly locked.
* With innodb_snapshot_isolation, an autocommit statement changes a row after another statement
  has created its read view, but before it locks that row (error 1020).

The search covers the first case for statements with separate read and write steps, such as `INSERT
... SELECT`. For the rest, this module analyses each pair of statements that different workers sent
from the same state. A possible race makes the verdict "undecided".

That includes a statement that matches no row. The optimizer may scan the table although an index
fits, and the scan locks every row. Symfony Messenger's cleanup DELETE deadlocks in this way.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from itertools import product
from typing import NamedTuple

from locklab.engine.model.commands import WRITE_STEP, Argv
from locklab.engine.model.store import SentStatement, StatementsAtState
from locklab.sql.access import Access, Unknown, Wait, bind
from locklab.sql.statement import literal
from locklab.stores.atomicity import READ_STEP, selects_by_unique_key
from locklab.stores.mysql.catalog import Layout
from locklab.stores.mysql.dialect import DDL_VERBS
from locklab.stores.server_store import Snapshot
from locklab.stores.sql_commands import BoundStatement
from locklab.stores.transient_locks import (
    SKIPS_ROW,
    describe_conflict,
    may_share_row,
    may_skip_row,
    nowait_may_fail,
)

#: The order in which a statement acquires its locks.
SINGLE_ROW = "single row"
ROW_THEN_INDEX = "row, then index entry"
INDEX_THEN_ROW = "index entry, then row"
TABLE_ORDER = "table order"
READ_THEN_WRITE = "read step, then write step"
ANY_ORDER = "any order"
#: The clauses for which the server may read the rows in the order of their key.
_SORTING = ("order by", "group by", "distinct")


class LockFootprint(NamedTuple):
    """A statement's locks, estimated from its text and the table's indexes.

    Attributes:
        source: the statement with its parameters.
        order: one of the lock orders above.
        scans: whether it scans for matching rows.
        waits: whether it blocks on a locked row.
        rows: labels for the rows that it changes. Two labels stand for "possibly several".
    """

    source: BoundStatement
    tables: frozenset[str]
    order: str
    scans: bool
    waits: bool
    rows: frozenset[str]

    @property
    def text(self) -> str:
        return str(self.source)

    def may_deadlock(self, other: LockFootprint) -> bool:
        """Return whether each statement may wait for a lock that the other holds."""
        orders = {self.order, other.order}
        if SINGLE_ROW in orders or not (self.waits and other.waits and self.tables & other.tables):
            return False
        access = self.source.statement.access
        if self.text == other.text and not (access.tables_written or access.compound):
            return False  # identical locking reads scan the same index in the same direction
        return ANY_ORDER in orders or (
            len(orders) > 1 and bool(orders - {TABLE_ORDER, READ_THEN_WRITE})
        )


def locks(
    argv: Argv, layouts: Mapping[str, Layout], single_row_tables: Collection[str]
) -> LockFootprint | None:
    """Estimate a statement's locks. Return None if it takes none.

    Args:
        layouts: the table definitions, by lower-case name.
        single_row_tables: the tables that currently have at most one row.
    """
    source = BoundStatement.of(argv)
    statement, access, text = source.statement, source.statement.access, str(source)
    writes = bool(access.tables_written)
    if not writes and not access.locks:
        return None
    tables = access.tables.intersection(layouts)
    waits = not access.nonblocking_locks
    inserts = access.operation == "INSERT"
    if len(tables) != 1 or access.compound:
        order = READ_THEN_WRITE if inserts else ANY_ORDER
        return LockFootprint(
            source, tables, order, not inserts, waits, frozenset((text, f"{text} again"))
        )
    layout = layouts[next(iter(tables))]
    if inserts:
        multi_row = layout.unique and access.inserted_rows > 1
        return LockFootprint(
            source, tables, ANY_ORDER if multi_row else SINGLE_ROW, False, waits, frozenset([text])
        )
    key = next(
        (key for key in layout.unique if selects_by_unique_key(statement, [key])), frozenset()
    )
    if not key and layout.name not in single_row_tables:
        # To merge its partitions in order, the server first locks one row in each of them.
        merges = "PARTITION BY" in layout.create_sql and any(map(statement.contains, _SORTING))
        order = ANY_ORDER if layout.indexed or merges or statement.contains("desc") else TABLE_ORDER
        limited_to_one = bind(access.limit, source.parameters) in (1, "1")
        rows = frozenset([text] if limited_to_one else (text, f"{text} again"))
        return LockFootprint(source, tables, order, True, waits, rows if writes else frozenset())
    values = [bind(access.fixed_columns[column], source.parameters) for column in sorted(key)]
    row = text if Unknown.VALUE in values else " ".join([layout.name, *map(literal, values)])
    order = _single_row_order(layout, key, access)
    return LockFootprint(source, tables, order, False, waits, frozenset([row] if writes else []))


def _single_row_order(layout: Layout, key: frozenset[str], access: Access) -> str:
    """Return the order in which a single-row statement locks its row and secondary indexes."""
    primary = frozenset(layout.columns[position].lower() for position in layout.keys)
    if key and key != primary:
        return INDEX_THEN_ROW
    changed = layout.indexed if access.operation == "DELETE" else access.assigned_columns
    return ROW_THEN_INDEX if changed & layout.indexed else SINGLE_ROW


class RaceDetector:
    """Checks pairs of concurrent statements for the races described above.

    Args:
        layouts: the table definitions, by lower-case name.
        reads_latest: tells whether a session runs at READ COMMITTED or lower.
        checks_own_snapshot: tells whether a session's statement is open to the last case.
    """

    def __init__(
        self,
        layouts: Mapping[str, Layout],
        reads_latest: Callable[[Snapshot, str], bool],
        checks_own_snapshot: Callable[[Snapshot, str, Argv], bool],
    ) -> None:
        self._layouts = layouts
        self._reads_latest = reads_latest
        self._checks_own_snapshot = checks_own_snapshot
        self._cache: dict[tuple[Argv, frozenset[str]], LockFootprint | None] = {}
        self._concurrent_changes: defaultdict[tuple[str, str], set[str]] = defaultdict(set)

    def unchecked_race(self, states: Iterable[StatementsAtState]) -> str | None:
        """Describe a race that the search did not cover, or return None.

        Identical statements usually lock in the same order, so a race between different ones is
        more likely to be real, and is reported first.
        """
        between_identical = None
        for state, statements in states:
            # Only a statement that takes locks can be interfered with, and most are plain reads.
            locking = [s for s in statements if self._locks(state, _original_statement(state, *s))]
            for first, second in product(locking, statements):
                if first.worker == second.worker:
                    continue
                reason = self._race_between(state, first, second)
                if reason and first.argv != second.argv:
                    return reason
                between_identical = between_identical or reason or None
        return between_identical

    def _race_between(self, state: Snapshot, first: SentStatement, second: SentStatement) -> str:
        """Describe how the second statement may interfere with the first, or return ""."""
        first_locks, second_locks = (
            self._locks(state, _original_statement(state, *request)) for request in (first, second)
        )
        if first_locks and first_locks.scans and self._reads_latest(state, first.session):
            changes = self._concurrent_changes[first.session, first_locks.text]
            changes |= {
                row
                for footprint in self._committed_by(state, *second)
                if footprint.tables & first_locks.tables
                for row in footprint.rows
            }
            if len(changes) > 1:
                return _scan_message(first.worker, first_locks)
        if not first_locks or not second_locks:
            return ""
        if (
            not first_locks.waits
            and not state.in_transaction(second.session)
            and (consequence := _transient_conflict(state, first_locks, second_locks))
        ):
            return describe_conflict(
                first_locks.text, first.worker, second_locks.text, second.worker, consequence
            )
        if (
            first.argv != WRITE_STEP
            and self._checks_own_snapshot(state, *first)
            and not state.in_transaction(second.session)
            and _may_change_row_of(state, second_locks, first_locks)
        ):
            return _snapshot_message(first.worker, first_locks, second.worker, second_locks)
        return (
            _deadlock_message(first.worker, first_locks, second.worker, second_locks)
            if first_locks.may_deadlock(second_locks)
            else ""
        )

    def _locks(self, state: Snapshot, argv: Argv) -> LockFootprint | None:
        single_row_tables = frozenset(
            table.name for table in state.committed.tables if len(table.rows) < 2
        )
        if (argv, single_row_tables) not in self._cache:
            self._cache[argv, single_row_tables] = locks(argv, self._layouts, single_row_tables)
        return self._cache[argv, single_row_tables]

    def _committed_by(self, state: Snapshot, session: str, argv: Argv) -> list[LockFootprint]:
        """Return the footprints of the statements whose changes this statement commits."""
        written = [_original_statement(state, session, argv)]
        if state.in_transaction(session):
            commits = argv[0] == b"COMMIT" or argv[0].decode() in DDL_VERBS
            written = [
                entry.argv for entry in state.history if commits and entry.session == session
            ]
        return [
            footprint
            for entry in written
            if len(entry) > 1 and (footprint := self._locks(state, entry))
        ]


def _original_statement(state: Snapshot, session: str, argv: Argv) -> Argv:
    """Resolve the write step of a split statement to the statement itself."""
    if argv != WRITE_STEP:
        return argv
    return next(
        entry.argv
        for entry in reversed(state.history)
        if entry.session == session and entry.argv[0] == READ_STEP
    )


def _transient_conflict(
    state: Snapshot, first_locks: LockFootprint, second_locks: LockFootprint
) -> str:
    """Describe the effect of a brief lock on a nonblocking statement, or return "".

    An INSERT's lock is ignored, because its row did not exist before.
    """
    tables = [
        table
        for table in state.committed.tables
        if table.name.lower() in first_locks.tables & second_locks.tables
    ]
    clauses = first_locks.source.statement.access.nonblocking_locks
    skips = all(lock.wait is Wait.SKIP_LOCKED for lock in clauses)
    conflicts = may_skip_row if skips else nowait_may_fail
    if second_locks.source.statement.access.operation == "INSERT" or not any(
        (first_locks.scans and not skips)
        or conflicts(first_locks.source, second_locks.source, table, scans=second_locks.scans)
        for table in tables
    ):
        return ""
    if skips:
        return SKIPS_ROW
    return "then fails (error 1205; in MySQL 3572)"


def _may_change_row_of(state: Snapshot, writer: LockFootprint, other: LockFootprint) -> bool:
    return any(
        other.scans or may_share_row(writer.source, other.source, table)
        for table in state.committed.tables
        if table.name.lower() in writer.source.statement.access.tables_written & other.tables
    )


def _snapshot_message(worker: str, a: LockFootprint, other: str, b: LockFootprint) -> str:
    return (
        f'"{a.text}" of {worker} takes a snapshot before it locks, and gets error 1020 if '
        f'"{b.text}" of {other} changes the row in between. This was not checked. For a verdict, '
        f"run {other}'s statement in a transaction."
    )


def _deadlock_message(worker: str, a: LockFootprint, other: str, b: LockFootprint) -> str:
    accesses = (each.source.statement.access for each in (a, b))
    if any(access.locks and len(access.tables) > 1 for access in accesses):
        advice = (
            "The code may be correct, but the checker cannot tell in which order a join locks its "
            "tables. For a verdict, split the locking join into one locking query per table, each "
            "by its primary key."
        )
    elif columns := _distinguishing_columns(a, b):
        advice = (
            f"The code may be correct, because they select different values of {columns}, but the "
            "checker cannot tell which other rows a search locks unless it uses a unique index. If "
            "no two rows may have the values that they search for, add such an index."
        )
        if not (a.rows or b.rows):
            advice += " To check two workers that want the same rows, give both the same input."
    else:
        advice = (
            "Make both lock the same row first, in a transaction: "
            "SELECT ... WHERE <its key> FOR UPDATE."
        )
    return (
        f'"{a.text}" of {worker} and "{b.text}" of {other} can overlap. Each may then '
        "lock a row that the other needs, and the server aborts one of them with error 1213 "
        f"(deadlock). This was not checked. {advice} If a library such as a queue sends these "
        "statements, call your own code directly for this check."
    )


def _distinguishing_columns(a: LockFootprint, b: LockFootprint) -> str:
    """Name the columns with different values, if both search one table by the same columns."""
    first, second = (each.source.statement.access for each in (a, b))
    if first.compound or second.compound or not (a.scans and b.scans):
        return ""
    if first.fixed_columns.keys() != second.fixed_columns.keys():
        return ""
    columns = []
    for column in sorted(first.fixed_columns.keys() - first.assigned_columns):
        ours = bind(first.fixed_columns[column], a.source.parameters)
        theirs = bind(second.fixed_columns[column], b.source.parameters)
        if Unknown.VALUE not in (ours, theirs) and str(ours).lower() != str(theirs).lower():
            columns.append(column)
    return " and ".join(columns)


def _scan_message(worker: str, scan: LockFootprint) -> str:
    return (
        f'"{scan.text}" of {worker} scans the table row by row. At READ COMMITTED it can '
        "miss the first of two concurrently committed changes and see the second. This was not "
        "checked. Select the row by its key, or use REPEATABLE READ, the default."
    )
