"""The access policy for setup commands: stricter than the workers', as migrations drop tables."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence

from locklab.programs.isolation.endpoints import Endpoint
from locklab.programs.isolation.policy import DNS_PORT, Destination, Policy, is_local

_SQLITE_HEADER = b"SQLite format 3\0"
_SQLITE_JOURNAL = re.compile(r"-(wal|shm|journal)$")
_ADVICE = (
    "Make the command read DB_CONNECTION, DB_HOST, DB_PORT, REDIS_HOST and REDIS_PORT from the "
    "environment (in Laravel, run php artisan config:clear)"
)


class SetupPolicy(Policy):
    """Also blocks local servers, and changes to SQLite databases that the setup did not create."""

    def __init__(self, allowed: Sequence[Endpoint], has_database: bool) -> None:
        super().__init__(allowed, has_database)
        self._writable: set[str] = set()

    def rejection(self, destination: Destination, environment: Mapping[str, str]) -> str:
        is_dns = isinstance(destination, Endpoint) and destination.port == DNS_PORT
        if is_dns or self._is_allowed(destination) or not is_local(destination):
            return super().rejection(destination, environment)
        remedy = (
            "connect over TCP and add --allow-connect HOST:PORT"
            if isinstance(destination, str)
            else f"add --allow-connect {destination}"
        )
        return (
            f"tried to connect to {destination}. Lock Lab blocked the connection because a setup "
            f"command could erase a real database. {_ADVICE}. Only if that server holds no data "
            f"that you need, {remedy}"
        )

    def file_rejection(self, path: str) -> str:
        path = os.path.realpath(path)
        for file in {path, _SQLITE_JOURNAL.sub("", path)} - self._writable:
            if _is_sqlite(file):
                return (
                    f"tried to get write access to the existing SQLite database {file}. Lock Lab "
                    f"denied it because a setup command could erase its data. {_ADVICE}, or move "
                    "the file elsewhere"
                )
        self._writable.add(path)
        return ""


def _is_sqlite(path: str) -> bool:
    if not os.path.isfile(path):  # opening a FIFO would block
        return False
    try:
        with open(path, "rb") as file:
            return file.read(len(_SQLITE_HEADER)) == _SQLITE_HEADER
    except OSError:
        return False
