"""Find the files and SQLite databases that were opened outside a worker, as at a module's top.

Python announces that a file is opened, but not that it is written. So the handles are found among
the garbage collector's objects. That takes some milliseconds, and is therefore repeated only after
something has been opened for writing, or if there was a database, which allows no weak reference.
"""

import contextlib
import gc
import io
import os
import sqlite3
import stat
import sys
import weakref
from collections.abc import Iterator
from typing import Any

if sys.platform == "darwin":
    import fcntl

_FILE_TYPES = io.FileIO, io.BufferedWriter, io.BufferedRandom, io.TextIOWrapper
_MAXPATHLEN = 1024
#: IPython keeps this database open in every notebook.
_IPYTHON_HISTORY = "history.sqlite"


class OpenHandles:
    """The result of the latest scan.

    Attributes:
        is_stale: whether something may have been opened since then.
    """

    def __init__(self) -> None:
        self.is_stale = True
        self._files = weakref.WeakSet[Any]()
        self._has_databases = False

    def find(self) -> tuple[dict[Any, str], dict[sqlite3.Connection, str]]:
        """Return the path of each writable file object, and of each connection to a database."""
        databases: dict[sqlite3.Connection, str] = {}
        if self.is_stale or self._has_databases:
            self.is_stale = False
            connection_types = tuple(_connection_types(sqlite3.Connection))
            objects = gc.get_referrers(*_FILE_TYPES, *connection_types)  # Each refers to its class.
            self._files = weakref.WeakSet(each for each in objects if type(each) in _FILE_TYPES)
            connections = (each for each in objects if type(each) in connection_types)
            databases = {each: path for each in connections if (path := _database_path(each))}
            self._has_databases = bool(databases)
        output = list(_standard_output())
        return {each: path for each in self._files if (path := _file_path(each, output))}, databases


def path_of(descriptor: int) -> str:
    """Return the path of an open file or folder, or "" if this system does not tell."""
    with contextlib.suppress(OSError):
        if sys.platform == "darwin" and hasattr(fcntl, "F_GETPATH"):
            path = fcntl.fcntl(descriptor, fcntl.F_GETPATH, bytes(_MAXPATHLEN))
            return os.fsdecode(path.partition(b"\0")[0])
        return os.readlink(f"/dev/fd/{descriptor}")
    return ""


def _connection_types(base: type[sqlite3.Connection]) -> Iterator[type]:
    if not base.__module__.startswith("locklab."):
        yield base
        for subclass in base.__subclasses__():
            yield from _connection_types(subclass)


def _database_path(connection: sqlite3.Connection) -> str:
    with contextlib.suppress(sqlite3.Error):  # It is closed, or belongs to another thread.
        _, _, file = sqlite3.Cursor(connection).execute("PRAGMA database_list").fetchall()[0]
        if file and os.path.basename(path := os.fsdecode(file)) != _IPYTHON_HISTORY:
            return os.path.realpath(path)
    return ""


def _standard_output() -> Iterator[os.stat_result]:
    """A worker may print, even if the output is redirected to a file."""
    for stream in sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__:
        with contextlib.suppress(OSError, ValueError, AttributeError):
            yield os.fstat(stream.fileno())  # type: ignore[union-attr]


def _file_path(file: Any, output: list[os.stat_result]) -> str:
    # It may be closed or detached, or wrap an object that has no descriptor.
    with contextlib.suppress(OSError, ValueError, AttributeError):
        if not file.writable():
            return ""
        status = os.fstat(file.fileno())
        is_output = any(os.path.samestat(status, each) for each in output)
        if stat.S_ISREG(status.st_mode) and status.st_nlink and not is_output:
            if path := path_of(file.fileno()):
                return path
            return "" if isinstance(file.name, int) else os.path.realpath(os.fsdecode(file.name))
    return ""
