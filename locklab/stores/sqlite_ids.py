"""Make a SQLite database skip ahead in the row IDs that it generates.

SQLite normally uses the highest row ID plus one. Only an AUTOINCREMENT table has a counter that can
be set, so this adds that keyword to the stored definitions. It does not affect the format of rows.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, suppress

from locklab.sql import SQLITE
from locklab.sql.tokens import tokenize


def with_skipped_ids(image: bytes, offsets: Iterator[int]) -> bytes:
    """Return a copy of a serialized database in which each table's next ID is higher."""
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as db:
        db.deserialize(image)
        tables = db.execute("SELECT name, sql FROM sqlite_master WHERE type = 'table'").fetchall()
        # sqlite_sequence is created with the first table that needs it.
        db.execute("CREATE TABLE locklab_counter (id INTEGER PRIMARY KEY AUTOINCREMENT)")
        db.execute("DROP TABLE locklab_counter")
        db.execute("PRAGMA writable_schema = ON")
        for name, sql in tables:
            if definition := _with_autoincrement(sql):
                quoted = name.replace('"', '""')
                (highest,) = db.execute(
                    f'SELECT coalesce(max(rowid), 0) FROM "{quoted}"'
                ).fetchone()
                db.execute("UPDATE sqlite_master SET sql = ? WHERE sql = ?", (definition, sql))
                db.execute("DELETE FROM sqlite_sequence WHERE name = ?", (name,))
                db.execute(
                    "INSERT INTO sqlite_sequence VALUES (?, ? + ?)", (name, highest, next(offsets))
                )
        return db.serialize()


def _with_autoincrement(sql: str) -> str | None:
    """Add AUTOINCREMENT where SQLite accepts it. Return None if the key is not the row ID."""
    tokens = list(tokenize(sql, SQLITE))
    names = [token.name for token in tokens]
    if "autoincrement" in names:
        return sql
    with closing(sqlite3.connect(":memory:")) as db:
        for token in tokens[names.index("primary") + 1 :] if "primary" in names else ():
            candidate = f"{sql[: token.end]} AUTOINCREMENT {sql[token.end :]}"
            with suppress(sqlite3.OperationalError):
                db.execute(f"EXPLAIN {candidate}")
                return candidate
    return None
