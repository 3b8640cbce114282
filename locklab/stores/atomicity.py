"""Decide whether a writing statement is one atomic step or separate read and write steps.

At READ COMMITTED, a PostgreSQL statement reads a snapshot taken when it starts. Before writing a
row that has changed since then, the server rechecks that row, but not the other rows that the
statement read. A statement is therefore atomic if it writes one row and depends only on that row.
Otherwise the checker splits it in two, so that other workers can commit in between. The MySQL store
applies the same test.
"""

from collections.abc import Collection, Iterable, Mapping

from locklab.sql import Statement

#: Table -> the columns of each of its unique keys.
Keys = Mapping[str, Collection[frozenset[str]]]

#: Replaces the verb of a statement that must stop after reading. WRITE_STEP resumes it.
READ_STEP = b"(reads)"

WRITE_VERBS = {"INSERT", "REPLACE", "UPDATE", "DELETE", "MERGE", "WITH"}


def needs_read_step(statement: Statement, keys: Keys, single_row_tables: Collection[str]) -> bool:
    """Return whether a statement needs separate read and write steps. If unsure, return True.

    Unique and foreign key checks do not count as reads, because they use the latest data and wait
    for concurrent writers.

    Args:
        single_row_tables: the tables that currently have at most one row.
    """
    if statement.verb not in WRITE_VERBS:
        return False
    access = statement.access
    if not access.tables_written and not access.problem:
        return False
    if access.reads_other_rows or access.target not in keys:  # a view has no entry
        return True
    if access.operation == "INSERT" or not access.filtered:
        return False  # no condition depends on the contents of a row
    return written_table(statement, keys, single_row_tables)[1]


def written_table(
    statement: Statement, keys: Keys, single_row_tables: Collection[str]
) -> tuple[str, bool]:
    """Return the target of an UPDATE or DELETE, and whether several rows may be affected.

    The name is "" for other statements and for unknown tables.
    """
    table = statement.access.target or ""
    if statement.access.operation not in ("UPDATE", "DELETE") or table not in keys:
        return "", False
    return table, table not in single_row_tables and not selects_by_unique_key(
        statement, keys[table]
    )


def selects_by_unique_key(statement: Statement, keys: Iterable[frozenset[str]]) -> bool:
    """Whether the WHERE clause compares all columns of a unique key with values."""
    return any(key.issubset(statement.access.fixed_columns) for key in keys)
