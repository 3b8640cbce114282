"""A step of a database schema whose statements come from a running program.

The program runs during the first load, on real connections. If the schema is loaded again, its
statements are replayed in the same order on the same number of connections. That includes those
that failed or were rolled back, because they consume generated IDs.
"""

import contextlib
import itertools
from collections.abc import Callable
from typing import Any, NamedTuple

from locklab.stores.sql_commands import Value

_NUMBERS = itertools.count(1)


class _Request(NamedTuple):
    client: Any
    sql: str
    values: tuple[Value, ...]


class Recorder:
    """Opens the program's connections to the database being loaded, and records their use.

    Args:
        connect: opens a `MigrationConnection` of the backend.
    """

    def __init__(self, protocol_name: str, database: str, connect: Callable[[], Any]) -> None:
        self.protocol_name, self.database, self._connect = protocol_name, database, connect
        self._connections: dict[str, Any] = {}
        self._log: list[tuple[str, _Request | None]] = []  # None is a disconnect

    def connection(self, session: str) -> Any:
        if session not in self._connections:
            self._connections[session] = self._connect()
        return self._connections[session]

    def execute(self, session: str, client: Any, sql: str, values: tuple[Value, ...]) -> Any:
        self._log.append((session, _Request(client, sql, values)))
        return self.connection(session).reply_to(client, sql, values)

    def disconnect(self, session: str) -> None:
        if session in self._connections:
            self._log.append((session, None))
            self._connections.pop(session).close()

    def close(self) -> None:
        for session in list(self._connections):
            self.disconnect(session)

    def replay_on(self, other: Recorder) -> None:
        for session, request in self._log:
            if request is None:
                other.disconnect(session)
            else:
                sql = request.sql.replace(self.database, other.database)
                other.execute(session, request.client, sql, request.values)


class Migration(str):
    """Takes the place of a schema statement. Its text is unique, since loads are cached by text."""

    _program: Callable[[Recorder], None]
    _recording: Recorder | None = None

    @classmethod
    def of(cls, program: Callable[[Recorder], None]) -> Migration:
        migration = cls(f"SELECT 'migration {next(_NUMBERS)}'")
        migration._program = program
        return migration

    def apply(self, target: Recorder) -> None:
        with contextlib.closing(target):
            if self._recording is None:
                self._program(target)
                self._recording = target
            else:
                self._recording.replay_on(target)
