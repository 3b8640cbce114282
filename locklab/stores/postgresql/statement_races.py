"""Detect races within PostgreSQL statements, which no schedule covers.

In a schedule, statements acquire their row locks one statement at a time. On a real server they
overlap, and each locks its rows in an unspecified order. This module analyses each pair of
statements that different workers sent from the same state. A possible race makes the verdict
"undecided".
"""

from collections.abc import Collection, Iterable
from itertools import permutations

from locklab.engine.model.commands import WRITE_STEP, statement_of
from locklab.engine.model.store import SentStatement, StatementsAtState
from locklab.sql.access import Wait
from locklab.stores.atomicity import Keys, written_table
from locklab.stores.postgresql.catalog import Catalog
from locklab.stores.server_store import Snapshot
from locklab.stores.sql_commands import BoundStatement
from locklab.stores.transient_locks import (
    SKIPS_ROW,
    describe_conflict,
    may_skip_row,
    nowait_may_fail,
)


def unchecked_race(states: Iterable[StatementsAtState], catalog: Catalog) -> str | None:
    """Describe the first race that the search did not cover, or return None."""
    keys = catalog.keys
    for state, statements in states:
        single_row_tables = catalog.single_row_tables(state.committed.tables)
        for request, other in permutations(statements, 2):
            # A one-word command has no SQL text.
            if request.worker != other.worker and len(request.argv) > 1:
                reason = _read_then_lock_race(state, request, other, keys)
                if len(other.argv) > 1:
                    reason = reason or _locking_race(state, request, other, keys, single_row_tables)
                if reason:
                    return reason
    return None


def _read_then_lock_race(
    state: Snapshot, request: SentStatement, other: SentStatement, keys: Keys
) -> str:
    """Describe a commit that could fall between an autocommit SELECT's read and its locking.

    Return "" if there is none. Inside a transaction, the search covers this case with a cursor.
    """
    access = statement_of(request.argv).access
    locks = access.operation == "SELECT" and access.locks_result and access.reads_other_rows
    if not locks or state.in_transaction(request.session):
        return ""
    committed = [other.argv]
    if other.argv == WRITE_STEP or state.in_transaction(other.session):
        commits = other.argv == WRITE_STEP or other.argv[0] in (b"COMMIT", b"END")
        committed = [
            entry.argv for entry in state.history if commits and entry.session == other.session
        ]
    written = (statement_of(sql).access.tables_written for sql in committed if len(sql) > 1)
    if not any(tables & access.tables.intersection(keys) for tables in written):
        return ""
    text = str(BoundStatement.of(request.argv))
    return (
        f'"{text}" of {request.worker} reads first and then locks, and {other.worker} can commit '
        "a change in between. This was not checked, because a statement outside a transaction "
        f"is a single step. Run {request.worker}'s statement in a transaction."
    )


def _locking_race(
    state: Snapshot,
    request: SentStatement,
    other: SentStatement,
    keys: Keys,
    single_row_tables: Collection[str],
) -> str:
    """Describe how the second statement may interfere with the first, or return ""."""
    first, second = BoundStatement.of(request.argv), BoundStatement.of(other.argv)
    text, other_text = str(first), str(second)
    table, multi_row = written_table(second.statement, keys, single_row_tables)
    both_multi_row = multi_row and written_table(first.statement, keys, single_row_tables) == (
        table,
        True,
    )
    if both_multi_row and text != other_text:
        return (
            f'"{text}" of {request.worker} and "{other_text}" of {other.worker} can overlap. '
            "Each may then lock a row that the other needs, and the server aborts one of them "
            "(40P01, deadlock detected). This was not checked. Lock the rows first, in a "
            "consistent order: SELECT ... ORDER BY <the key> FOR UPDATE."
        )
    if state.in_transaction(other.session):
        return ""
    access = second.statement.access
    locked = {name for lock in access.locks if not lock.in_subquery for name in lock.tables}
    if access.operation != "INSERT":
        locked |= access.tables_written
    for lock in first.statement.access.nonblocking_locks:
        skips = lock.wait is Wait.SKIP_LOCKED
        conflicts = may_skip_row if skips else nowait_may_fail
        tables = (
            candidate
            for candidate in state.committed.tables
            if candidate.name.lower().rpartition(".")[2] in locked & lock.tables
        )
        if any(conflicts(first, second, candidate) for candidate in tables):
            consequence = SKIPS_ROW if skips else "then fails (55P03)"
            return describe_conflict(text, request.worker, other_text, other.worker, consequence)
    return ""
