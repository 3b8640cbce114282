"""Refuse the statements and situations that `replay` cannot reproduce exactly.

A statement that has to wait is aborted, and runs again later. Meanwhile it is represented only by
exclusive locks on the rows that it had reached. Most rules here cover the cases in which another
session could notice the difference.
"""

import re
from collections.abc import Iterable

from lockcourse.publish.browser.limits import CannotCheck
from lockcourse.publish.browser.pglite.schema import Schema
from locklab.engine.model.commands import Argv, statement_of
from locklab.sql import Statement
from locklab.sql.access import Wait
from locklab.stores.atomicity import selects_by_unique_key
from locklab.stores.postgresql.generated_ids import SESSION_FUNCTIONS
from locklab.stores.sql_commands import BoundStatement

_TRANSACTION_LOCKS = {"pg_advisory_xact_lock", "pg_try_advisory_xact_lock"}
_SERVER_FUNCTIONS = {"current_setting", "current_database", "version"}


def refusal(argv: Argv, problem: str) -> CannotCheck:
    return CannotCheck(
        f"{_subject(argv)} {problem}. That needs a real PostgreSQL server, because the "
        "one in this page has only one connection."
    )


def foreign_key_refusal(argv: Argv) -> CannotCheck:
    """Refuse a wait that could be reproduced if foreign keys did not take shared locks."""
    return CannotCheck(
        f"{_subject(argv)} waits for another worker, and the PostgreSQL in this page cannot check "
        "that if any table has a foreign key. Delete the foreign keys (REFERENCES ...) from your "
        "model, or use the workbook, which also checks the locks that they take."
    )


def _subject(argv: Argv) -> str:
    # The store runs some locking reads as cursors, which the reader knows nothing about.
    sql = re.sub(r"^DECLARE labkit_\d+ CURSOR FOR ", "", str(BoundStatement.of(argv)))
    return "A locking SELECT" if statement_of(argv).verb == "FETCH" else f'"{sql}"'


def check_statement(argv: Argv) -> None:
    """Refuse a statement that needs a real server in any situation."""
    statement = statement_of(argv)
    system_names = {name for name in statement.names if name.startswith("pg_")}
    system_names -= _TRANSACTION_LOCKS
    if "serializable" in str(BoundStatement.of(argv)).lower():
        raise refusal(argv, "selects the isolation level SERIALIZABLE")
    if any("advisory" in name for name in system_names):
        raise refusal(argv, "uses an advisory lock that is shared or belongs to the session")
    if statement.functions & SESSION_FUNCTIONS:
        raise refusal(argv, "reads a value that belongs to the session")
    inspects = statement.verb in ("SHOW", "EXPLAIN") or statement.functions & _SERVER_FUNCTIONS
    if inspects or system_names:
        raise refusal(argv, "inspects the server")


def check_table_locks(argv: Argv, waiting: Iterable[Argv], sessions: int) -> None:
    """Refuse what could involve the queue of a table lock, or a waiting statement's table locks.

    Args:
        waiting: the statements of other sessions that have not finished.
        sessions: how many sessions are active, including this one.
    """
    if sessions > 2:
        raise refusal(argv, "runs while three or more sessions compete for a table lock")
    if argv[0] == b"LOCK" and any(
        other[0] != b"LOCK" or statement_of(other).contains(",") for other in waiting
    ):
        raise refusal(argv, "locks a table while another statement is half done")


def check_beside_half_done(schema: Schema, argv: Argv, half_done: Argv) -> None:
    """Refuse a statement that could notice what a waiting statement has already written."""
    statement, other = statement_of(argv), statement_of(half_done)
    if shares_locks(statement) or any(
        other.contains("insert") or _writes_key(schema, statement, table)
        for table in schema.catalog.writes(statement) & schema.catalog.writes(other)
    ):
        raise refusal(argv, "could conflict with another statement that is half done")


def shares_locks(statement: Statement) -> bool:
    return any(not lock.exclusive for lock in statement.access.locks)


def skips_locked_rows(statement: Statement) -> bool:
    return any(lock.wait is Wait.SKIP_LOCKED for lock in statement.access.locks)


def needs_one_lock(schema: Schema, statement: Statement, *, on_key: bool, on_index: bool) -> bool:
    """Whether a waiting statement can have acquired nothing before the lock that it waits for."""
    access = statement.access
    if statement.verb == "LOCK" or (statement.verb == "SELECT" and not access.tables):
        return True
    if access.problem or access.compound or access.target not in schema.catalog.keys:
        return False
    if access.operation == "INSERT":
        one_key = schema.unique_indexes.get(access.target) == 1
        # PostgreSQL checks a foreign key only after the row is in its indexes.
        before_foreign_keys = on_index or not schema.has_foreign_keys
        return access.inserted_rows == 1 and one_key and before_foreign_keys
    return not on_key and selects_by_unique_key(statement, schema.catalog.keys[access.target])


def takes_several_advisory_locks(statement: Statement) -> bool:
    """Whether it takes an advisory lock and may then wait for something else."""
    count = sum(name in _TRANSACTION_LOCKS for name in statement.calls.values())
    return count > 1 or (count == 1 and statement.contains("from", "update", "insert"))


def _writes_key(schema: Schema, statement: Statement, table: str) -> bool:
    """Whether a statement may add an entry to a unique index."""
    keys = schema.catalog.keys.get(table, [])
    has_computed_key = schema.unique_indexes.get(table, 0) > len(keys) or any(
        len(layout.writable) < len(layout.columns) for layout in schema.catalog.tables
    )
    if has_computed_key or statement.contains("insert", ") ="):
        return True
    # `Access` does not list the assignments in a WITH clause.
    pairs = zip(statement.words, statement.tokens[1:], strict=False)
    assigned = {token.name.lower() for previous, token in pairs if previous in ("set", ",")}
    return any(key & assigned for key in keys)
