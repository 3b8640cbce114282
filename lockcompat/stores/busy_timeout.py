"""Demonstrate when SQLite honours its busy timeout, using real connections and real time."""

from __future__ import annotations

import contextlib
import sqlite3
import time
from pathlib import Path
from tempfile import TemporaryDirectory

AT_ONCE, ALL_OF_IT = "at once", "after the full timeout"


def locked_out(begin: str, *, timeout_s: float = 1) -> str:
    """Read and then write in a transaction while another connection holds the write lock.

    Args:
        begin: the statement that starts the transaction, such as "BEGIN IMMEDIATE".
        timeout_s: the busy timeout. The other connection holds its lock for longer.

    Returns:
        SQLite's error message, and whether it came immediately or after the timeout.
    """
    with TemporaryDirectory() as folder, contextlib.ExitStack() as connections:
        writer, connection = (
            connections.enter_context(
                contextlib.closing(
                    sqlite3.connect(
                        Path(folder, "bank.sqlite"), timeout=timeout_s, isolation_level=None
                    )
                )
            )
            for _ in range(2)
        )
        writer.execute("CREATE TABLE account (balance INTEGER)")
        writer.execute("BEGIN IMMEDIATE")
        started = time.monotonic()
        try:
            connection.execute(begin)
            connection.execute("SELECT balance FROM account").fetchall()
            connection.execute("UPDATE account SET balance = 70")
        except sqlite3.OperationalError as error:
            waited = time.monotonic() - started
            return f"{error}, {AT_ONCE if waited < timeout_s / 2 else ALL_OF_IT}"
    return "it did not fail"
