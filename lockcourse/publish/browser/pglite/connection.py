"""The part of libpq that `Backend` uses, speaking PostgreSQL's protocol to web/pglite.mjs."""

import functools
import importlib
import struct
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

from psycopg.pq import ConnStatus, DiagnosticField, ExecStatus, TransactionStatus

from lockcourse.publish.browser import host
from lockcourse.publish.browser.limits import CannotCheck
from locklab.engine.model.commands import Argv
from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.private_database import adopt_database
from locklab.stores.postgresql.protocol import cstring, length_prefixed, message
from locklab.stores.postgresql.server import PostgresServer

#: Takes the client's messages and a horizon, and returns the server's messages.
Exchange = Callable[[bytes, int], bytes]

_STATUSES = {
    b"I": TransactionStatus.IDLE,
    b"T": TransactionStatus.INTRANS,
    b"E": TransactionStatus.INERROR,
}
#: The SQLSTATE classes for a lack of memory, a limit, a missing file and an internal error.
_SERVER_PROBLEMS = (b"53", b"54", b"58", b"XX")
_DESCRIBE_EXECUTE_SYNC = message(b"D", b"P\0") + message(b"E", bytes(5)) + message(b"S")


@dataclass
class Result:
    """The result of one statement, with the members of libpq's PGresult."""

    status: ExecStatus = ExecStatus.COMMAND_OK
    command_tuples: int | None = None
    types: list[int] = field(default_factory=list)
    rows: list[list[bytes | None]] = field(default_factory=list)
    error_fields: dict[int, bytes] = field(default_factory=dict)

    @property
    def nfields(self) -> int:
        return len(self.types)

    @property
    def ntuples(self) -> int:
        return len(self.rows)

    def ftype(self, column: int) -> int:
        return self.types[column]

    def get_value(self, row: int, column: int) -> bytes | None:
        return self.rows[row][column]

    def error_field(self, code: int) -> bytes | None:
        return self.error_fields.get(code)


class Libpq:
    """A connection with the members of libpq's PGconn. Results are ready as soon as it has sent.

    Attributes:
        horizon: if not 0, a worker's next statement sees only the transactions with lower IDs.
    """

    backend_pid = socket = 0
    status = ConnStatus.OK

    def __init__(self, exchange: Exchange) -> None:
        self._exchange = exchange
        self._results: deque[Result] = deque()
        self.transaction_status = TransactionStatus.IDLE
        self.horizon = 0

    def connect(self) -> Libpq:
        """Also stand in for the server, whose only connection this is."""
        return self

    def send_query(self, sql: bytes) -> None:
        self._send(message(b"Q", cstring(sql)))

    def send_query_params(
        self,
        sql: bytes,
        values: Sequence[bytes | None],
        types: Sequence[int],
        formats: Sequence[int],
    ) -> None:
        count = len(values)
        parse = message(b"P", b"\0", cstring(sql), struct.pack(f">h{count}I", count, *types))
        header = struct.pack(f">2xh{count}hh", count, *formats, count)
        bind = message(b"B", header, *map(length_prefixed, values), bytes(2))
        horizon, self.horizon = self.horizon, 0
        self._send(parse + bind + _DESCRIBE_EXECUTE_SYNC, horizon)

    def is_busy(self) -> bool:
        return False

    def get_result(self) -> Result | None:
        return self._results.popleft() if self._results else None

    def _send(self, messages: bytes, horizon: int = 0) -> None:
        self._results.clear()
        result = Result()
        for kind, body in _split(self._exchange(messages, horizon)):
            if kind == b"T":
                result.status, result.types = ExecStatus.TUPLES_OK, _column_types(body)
            elif kind == b"D":
                result.rows.append(_values(body))
            elif kind in (b"C", b"I"):
                count = body.rstrip(b"\0").rpartition(b" ")[2]
                result.command_tuples = int(count) if count.isdigit() else None
                self._results.append(result)
                result = Result()
            elif kind == b"E":
                fields = {part[0]: part[1:] for part in body.split(b"\0") if part}
                self._results.append(Result(ExecStatus.FATAL_ERROR, error_fields=fields))
            elif kind == b"Z":
                self.transaction_status = _STATUSES[body]
        self._refuse_server_problems()

    def _refuse_server_problems(self) -> None:
        if not self._results:
            raise CannotCheck("PostgreSQL has crashed in this page. Reload the page to restart it.")
        error = self._results[-1].error_fields
        if error.get(DiagnosticField.SQLSTATE, b"").startswith(_SERVER_PROBLEMS):
            problem = error[DiagnosticField.MESSAGE_PRIMARY].decode()
            raise CannotCheck(f"The PostgreSQL in this page has reached a limit: {problem}.")


class Session(Backend):
    """PGlite's only session."""

    def __init__(self, exchange: Exchange) -> None:
        self._connection = Libpq(exchange)
        super().__init__(cast(PostgresServer, self._connection), "", "pg_catalog")
        self._prepared: list[str] = []
        adopt_database(self, "postgres")

    def execute(self, argv: Argv, horizon: int) -> Any:
        """Run a worker's statement, which sees the transactions below the horizon."""
        self._connection.horizon = horizon
        self.send(argv)
        return self.results()[-1]

    def fail(self) -> None:
        """Abort the open transaction, or its innermost savepoint, as an error does."""
        self._connection.send_query(b"SELECT 1 / 0")

    def prepare(self, name: str) -> None:
        """Detach the open transaction from the session. It keeps its locks."""
        self._prepared.append(name)
        self.run_sql(f"PREPARE TRANSACTION '{name}'")

    def roll_back_prepared(self, name: str) -> None:
        self._connection.send_query(f"ROLLBACK PREPARED '{name}'".encode())
        self._prepared.remove(name)

    def roll_back_all(self) -> None:
        if not self.idle:
            self.run_sql("ROLLBACK")
        for name in [*self._prepared]:
            self.roll_back_prepared(name)

    def copy_in(self, sql: str, data: str) -> None:
        raise CannotCheck(
            "COPY needs a real PostgreSQL server. Run pg_dump with --schema-only or --inserts."
        )


def start() -> Exchange:
    """Download and start PGlite in the page's worker."""
    pglite, to_js = host.postgres(), importlib.import_module("pyodide.ffi").to_js
    return lambda messages, horizon: pglite.exchange(to_js(messages), horizon).to_bytes()


@functools.cache
def session() -> Session:
    return Session(start())


def _split(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the type and the body of each message."""
    offset = 0
    while offset < len(data):
        end = offset + 1 + int.from_bytes(data[offset + 1 : offset + 5], "big")
        yield data[offset : offset + 1], data[offset + 5 : end]
        offset = end


def _column_types(row_description: bytes) -> list[int]:
    types, offset = [], 2
    while offset < len(row_description):
        offset = row_description.index(b"\0", offset) + 1  # skips the name
        types.append(struct.unpack_from(">IhI", row_description, offset)[2])
        offset += struct.calcsize(">IhIhih")
    return types


def _values(data_row: bytes) -> list[bytes | None]:
    values: list[bytes | None] = []
    offset = 2
    while offset < len(data_row):
        (length,) = struct.unpack_from(">i", data_row, offset)
        offset += 4
        values.append(None if length < 0 else data_row[offset : offset + length])
        offset += max(length, 0)
    return values
