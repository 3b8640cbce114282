"""Demonstrate a stale write by pausing a real process until its lease expires.

Two processes run `stale_writer`. They share a lock in Redis and one row in an SQLite file. The
pause uses SIGSTOP and SIGCONT, so it requires a POSIX system.
"""

from __future__ import annotations

import contextlib
import os
import signal
import sqlite3
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from locklab.engine.model.errors import LabkitError
from locklab.servers.server import RawConnection, Server
from locklab.servers.stale_writer import LEASE_MS

CREATE_TABLE = "CREATE TABLE data (id INTEGER PRIMARY KEY, value TEXT, fence INTEGER NOT NULL)"


@dataclass(frozen=True)
class LateWrite:
    """The log of the demonstration, and the row's final value: the name of the last writer."""

    lines: tuple[str, ...]
    value: str

    def __str__(self) -> str:
        return "\n".join([*self.lines, f"The row holds what {self.value} wrote."])

    __repr__ = __str__


def late_write(server: Server, *, checked: bool) -> LateWrite:
    """Pause lock holder A, let B acquire the lock and write, and then let A attempt its write.

    Args:
        server: a temporary server is flushed first. Your own server must already be empty.
        checked: whether the UPDATE checks the fencing token, and so rejects the stale write.

    Raises:
        LabkitError: if SIGSTOP is unavailable (Windows), or a process exits unexpectedly.
    """
    if not hasattr(signal, "SIGSTOP"):
        raise LabkitError("Pausing a process with SIGSTOP requires Linux or macOS.")
    with contextlib.closing(RawConnection(server)) as connection:
        connection.clear()
    with TemporaryDirectory() as folder, contextlib.ExitStack() as processes:
        file = Path(folder, "row.sqlite")
        with contextlib.closing(sqlite3.connect(file)) as database:
            database.execute(CREATE_TABLE)
            database.execute("INSERT INTO data VALUES (1, 'nobody', 0)")
            database.commit()
        arguments = (server.url, str(file), str(checked))
        first = processes.enter_context(_writer_process("A", arguments))
        lines = [f"A acquires the lock: {_read_line(first)}"]
        _pause(first)
        _request_write(first)  # A reads this request only after it resumes
        lines.append(f"A is stopped (SIGSTOP). Its lease of {LEASE_MS} ms expires.")
        second = processes.enter_context(_writer_process("B", arguments))
        lines.append(f"B acquires the lock: {_read_line(second)}")
        _request_write(second)
        lines.append(f"B writes: {_read_line(second)}")
        first.send_signal(signal.SIGCONT)
        lines.append(f"A resumes (SIGCONT) and writes: {_read_line(first)}")
        with contextlib.closing(sqlite3.connect(file)) as database:
            (value,) = database.execute("SELECT value FROM data").fetchone()
    return LateWrite(tuple(lines), value)


@contextlib.contextmanager
def _writer_process(name: str, arguments: tuple[str, ...]) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-m", "locklab.servers.stale_writer", name, *arguments]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        yield process
    finally:
        process.kill()  # SIGKILL also ends a stopped process
        process.communicate()


def _read_line(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    line = process.stdout.readline().strip()
    if not line:
        raise LabkitError("A writer process exited unexpectedly. See its error output above.")
    return line


def _request_write(process: subprocess.Popen[str]) -> None:
    assert process.stdin is not None
    process.stdin.write("write\n")
    process.stdin.flush()


def _pause(process: subprocess.Popen[str]) -> None:
    """Send SIGSTOP and wait until the process has stopped."""
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
