"""Describe the lock that a statement waits for, in terms of the user's rows and keys."""

from collections.abc import Callable
from typing import NamedTuple

from locklab.sql.statement import literal
from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.catalog import quoted


class Lock(NamedTuple):
    """The columns of pg_locks that identify a lock, as text."""

    locktype: str | None
    relation: str | None = None
    page: str | None = None
    tuple: str | None = None
    classid: str | None = None
    objid: str | None = None
    objsubid: str | None = None


def describe_release(lock: Lock, name_row: Callable[[str, str], str] | None) -> str:
    """Say what the holder must do to release a lock, such as "unlocks account 1".

    Args:
        name_row: names the row of a table at a ctid. None if the table cannot be read now.
    """
    # To wait for a row, a session takes a tuple lock and then waits on the holder's transaction.
    if lock.locktype == "tuple":
        if name_row is None:
            return f"unlocks a row of {lock.relation}"
        return f"unlocks {name_row(str(lock.relation), f'({lock.page},{lock.tuple})')}"
    if lock.locktype == "advisory":
        high, low = int(str(lock.classid)), int(str(lock.objid))
        unsigned_key = high << 32 | low
        key = unsigned_key - (unsigned_key >> 63 << 64) if lock.objsubid == "1" else (high, low)
        return f"releases the advisory lock {key}"
    if lock.locktype == "transactionid":
        return "ends its transaction, which has written the same key"
    return f"unlocks the table {lock.relation}"


def row_at(session: Backend, table: str, ctid: str) -> str:
    """Return the name of the row at a physical location, such as "account 1"."""
    keys = session.run_sql(
        "SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid "
        f"WHERE indrelid = {literal(table)}::regclass AND indisprimary "
        "AND attnum = ANY (indkey) ORDER BY array_position(indkey::int2[], attnum)"
    )[0]
    if not keys:
        return f"a row of {table}"
    columns = ", ".join(quoted(str(key)) for (key,) in keys)
    rows = session.run_sql(f"SELECT {columns} FROM ONLY {table} WHERE ctid = '{ctid}'")[0]
    return " ".join([table, *(str(key) for row in rows for key in row)])
