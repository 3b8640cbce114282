"""The handle of a running Redis or Valkey server, and raw RESP2 connections to it.

Replies stay as bytes so that they can be compared exactly with the simulation's. A parsed reply
would not distinguish the status OK from the string "OK". Every read times out after TIMEOUT_S.
"""

import functools
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.connection import ConnectionPool
from redis.retry import Retry

from locklab.engine.model import resp
from locklab.engine.model.commands import Argv
from locklab.engine.model.errors import LabkitError, NoServer, NotModelled
from locklab.engine.redis.private_apis import socket_of
from locklab.engine.redis.versions import dialect
from locklab.stores.server_process import TIMEOUT_S, RunningServer

URL_VARIABLE = "LABKIT_REDIS_URL"
#: redis-py options. Retries would hide failures, and looking up the library's version for
#: `driver_info` takes longer than connecting.
CLIENT_OPTIONS: dict[str, Any] = {"retry": Retry(NoBackoff(), 0), "driver_info": None}


class UnsupportedCommand(NoServer):
    """The server lacks a command of the version that the setup selects with `lab.server`."""


@dataclass(frozen=True)
class Server(RunningServer):
    """A running Redis or Valkey server.

    Attributes:
        start_extra: returns an additional server of the same kind, one per name, which stops when
            this one does. None for the user's own server.
    """

    start_extra: Callable[[str], Server] | None = None

    @property
    def restart_hint(self) -> str:
        """Advice on getting a new server, for the error raised when this one has stopped."""
        return "Start another: `with running() as …`."

    def extra_server(self, name: str, why: str) -> Server:
        """Return the additional server called `name`. `why` names its purpose in the error."""
        if self.start_extra is None:
            raise NotModelled(
                f"{why} needs a second server, which Lock Lab cannot start alongside your own. "
                'Use `with running("started") as server`.'
            )
        return self.start_extra(name)

    def client(self, *, asyncio: bool = False, **settings: Any) -> Any:
        """Return a redis-py client. By default, it decodes replies and has a socket timeout."""
        client_class: Any = redis.asyncio.Redis if asyncio else redis.Redis
        return client_class.from_url(
            self.url, **{"decode_responses": True, "socket_timeout": TIMEOUT_S, **settings}
        )


class RawConnection:
    """A connection that returns unparsed replies. redis-py handles TLS and authentication."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._db = 0
        pool = ConnectionPool.from_url(
            server.url, protocol=2, socket_timeout=TIMEOUT_S, **CLIENT_OPTIONS
        )
        self._connection: Any = pool.make_connection()
        try:
            self._connection.connect()
        except (redis.RedisError, OSError) as error:
            raise server.unavailable_error(error) from error

    def exchange(self, commands: Sequence[Argv], db: int = 0) -> list[bytes]:
        """Send the commands as a pipeline, and return the raw reply to each."""
        self.select_database(db)
        self.send(commands)
        return self.receive(len(commands))

    def select_database(self, db: int) -> None:
        if db != self._db:
            if self._server.process is None:
                raise LabkitError(
                    f"A worker uses database {db}. On your own server, Lock Lab uses only "
                    "the database in the URL."
                )
            self._db = db
            self.exchange([(b"SELECT", b"%d" % db)], db)

    @functools.cached_property
    def id(self) -> bytes:
        """The connection's CLIENT ID. Read it before sending a blocking command."""
        return b"%d" % resp.decode(self.exchange([(b"CLIENT", b"ID")], self._db)[0])

    def send(self, commands: Sequence[Argv]) -> None:
        try:
            socket_of(self._connection).sendall(b"".join(map(resp.encode, commands)))
        except OSError as error:
            raise self._server.unavailable_error(error) from error

    def receive(self, count: int) -> list[bytes]:
        """Wait for the next `count` replies and return them unparsed."""
        buffer, replies = b"", list[bytes]()
        try:
            while len(replies) < count:
                received = socket_of(self._connection).recv(65_536)
                if not received:
                    raise ConnectionError("it closed the connection")
                buffer += received
                replies = split(buffer)
        except OSError as error:
            raise self._server.unavailable_error(error) from error
        return replies

    def expect_closed(self) -> None:
        """Check that the server has closed this connection, and close the client side too."""
        try:
            data = socket_of(self._connection).recv(65_536)
        except ConnectionError:
            data = b""
        self.close()
        if data:
            raise LabkitError(f"{self._server.name} sent data on a killed connection.")

    def clear(self) -> None:
        """Flush a temporary server. On the user's own, only check that the database is empty."""
        if self._server.process is not None:
            self.exchange([(b"FLUSHALL",)])
        elif example := resp.decode(self.exchange([(b"RANDOMKEY",)])[0]):
            raise NoServer(
                f"The database at {URL_VARIABLE} is not empty (it holds {example!r}, "
                "for instance). Lock Lab needs an empty one, so choose another database "
                "number, such as redis://localhost:6379/9."
            )

    def require_dialect(self, dialect_name: str) -> None:
        """Check that the server supports the commands of the version selected by `lab.server`."""
        required = dialect(dialect_name)
        for argv in required.probes:
            if self.exchange([argv])[0][:1] == b"-":
                raise UnsupportedCommand(
                    f"The setup asks for {required.title}, and {self._server.name} does not "
                    f"support that version's {argv[0].decode()} command."
                )

    def close(self) -> None:
        self._connection.disconnect()


def wait_until(condition: Callable[[], object], error_message: str) -> None:
    """Poll until `condition` is true, or raise LabkitError after TIMEOUT_S."""
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise LabkitError(error_message)
        time.sleep(0.0005)


def split(raw: bytes) -> list[bytes]:
    """Split RESP2 data into complete replies, ignoring an incomplete one at the end."""
    replies, start = [], 0
    while end := _reply_end(raw, start):
        replies.append(raw[start:end])
        start = end
    return replies


def array_elements(raw: bytes) -> list[bytes]:
    """Split a RESP2 array into its unparsed elements."""
    return split(raw[raw.find(b"\n") + 1 :])


def _reply_end(raw: bytes, start: int) -> int:
    """Return the end offset of the reply at `start`, or 0 if it is incomplete."""
    end = raw.find(b"\n", start) + 1
    kind, size = raw[start : start + 1], raw[start + 1 : end]
    if end and kind == b"$" and int(size) >= 0:
        end += int(size) + 2
    elif end and kind == b"*":
        for _ in range(int(size)):
            end = end and _reply_end(raw, end)
    return end if end <= len(raw) else 0
