"""Connects unmodified redis-py clients to the checker by replacing their sockets.

redis-py still encodes commands and parses replies, so pipelines, scripts, transactions and retries
behave as in production. The fake socket passes each command to an `ask` callback, which suspends
the worker until the scheduler supplies a reply.

Commands that touch no data (the handshake, SELECT, SCRIPT LOAD and a NOSCRIPT round trip) are
handled here and do not count as steps. Python workers must use RESP2.
"""

import asyncio
import functools
import hashlib
import socket
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any

import redis.asyncio
from redis.backoff import NoBackoff

from locklab.engine.model import resp
from locklab.engine.model.commands import DOWN, Argv, Command, Lost, to_ms
from locklab.engine.model.errors import NotModelled
from locklab.engine.redis import private_apis
from locklab.engine.redis.channels import SUBSCRIBE_COMMANDS
from locklab.engine.runtime.patching import fake_of

_NOSCRIPT = b"-NOSCRIPT No matching script. Please use EVAL.\r\n"
#: The default of the Redis setting `databases`.
DATABASES = 16
#: Commands that touch no data and therefore do not count as steps.
_LOCAL_COMMANDS = {b"HELLO", b"AUTH", b"CLIENT", b"SELECT", b"SCRIPT"}


# -- Synchronous and asynchronous connections ------------------------------------------------------


@fake_of(socket.socket)
class WorkerSocket:
    """A fake socket that parses outgoing bytes into commands and returns the checker's replies."""

    def __init__(
        self, ask: Any, session: str, scripts: dict[bytes, bytes], timeout: float | None = None
    ) -> None:
        self._ask = ask
        self._session = session
        self._timeout = timeout
        self._commands = resp.CommandReader()
        self._sent: deque[Argv] = deque()
        self._receive_buffer = b""
        self._scripts = scripts
        self._db = 0
        self._protocol = 2

    # -- the part of a socket's interface that redis-py uses ----------------------------------

    def settimeout(self, seconds: float | None) -> None:
        self._timeout = seconds

    def sendall(self, data: bytes) -> None:
        for argv in self._commands.feed(bytes(data)):
            if argv[0].upper() in SUBSCRIBE_COMMANDS:  # redis-py may never read the reply
                raise NotModelled(
                    f"{argv[0].upper().decode()} blocks the connection, which is not modelled for "
                    "Python functions. If the subscription is idle, run the code with process(...)."
                )
            self._sent.append(argv)

    def recv_into(self, buffer: bytearray) -> int:
        if not self._receive_buffer:
            self._receive_buffer = self._next_reply()
        size = min(len(buffer), len(self._receive_buffer))
        buffer[:size], self._receive_buffer = (
            self._receive_buffer[:size],
            self._receive_buffer[size:],
        )
        return size

    def recv(self, size: int, *_: Any) -> bytes:
        buffer = bytearray(size)
        return bytes(buffer[: self.recv_into(buffer)])

    def shutdown(self, *_: Any) -> None:
        self._sent.clear()

    def close(self) -> None:
        self._sent.clear()

    # -- commands -----------------------------------------------------------------------------

    def _next_reply(self) -> bytes:
        argv = self._next_argv()
        name = argv[0].upper()
        if name in _LOCAL_COMMANDS:
            return self._reply_locally(name, argv)
        if name == b"MULTI":
            return self._exchange(self._transaction(argv))
        if name == b"EVALSHA":
            return _NOSCRIPT
        return self._exchange((argv,))

    def _next_argv(self) -> Argv:
        """Return the next command's arguments, rewriting EVALSHA of a loaded script to EVAL."""
        argv = self._sent.popleft()
        source = argv[0].upper() == b"EVALSHA" and self._scripts.get(argv[1].lower())
        return (b"EVAL", source, *argv[2:]) if source else argv

    def _transaction(self, multi: Argv) -> tuple[Argv, ...]:
        """Collect the commands from MULTI to EXEC, which run atomically as one step."""
        argvs = [multi]
        while argvs[-1][0].upper() != b"EXEC":
            if not self._sent:
                raise NotModelled("A MULTI must be sent together with its EXEC: use a pipeline.")
            argvs.append(self._next_argv())
        return tuple(argvs)

    def _exchange(self, argvs: tuple[Argv, ...]) -> bytes:
        return _reply_or_raise(self._ask(self._command(argvs)))

    def _command(self, argvs: tuple[Argv, ...]) -> Command:
        read_timeout_ms = to_ms(self._timeout) if self._timeout else None
        return Command(
            argvs,
            self._session,
            db=self._db,
            read_timeout_ms=read_timeout_ms,
            protocol=self._protocol,
        )

    def _reply_locally(self, name: bytes, argv: Argv) -> bytes:
        if name == b"HELLO":
            raise NotModelled("Python workers must use RESP2. Remove protocol=3.")
        if name == b"SELECT":
            if not argv[1].isdigit() or int(argv[1]) >= DATABASES:
                return b"-ERR DB index is out of range\r\n"
            self._db = int(argv[1])
        if name == b"CLIENT" and argv[1].upper() not in (b"SETINFO", b"SETNAME"):
            raise NotModelled(f"CLIENT {argv[1].decode()} is not modelled.")
        if name == b"SCRIPT":
            return self._script(argv)
        return resp.OK

    def _script(self, argv: Argv) -> bytes:
        action = argv[1].upper()
        if action == b"LOAD":
            sha = hashlib.sha1(argv[2]).hexdigest().encode()
            self._scripts[sha] = argv[2]
            return resp.encode(sha)
        if action == b"EXISTS":
            return resp.encode([int(sha.lower() in self._scripts) for sha in argv[2:]])
        raise NotModelled(f"SCRIPT {action.decode()} is not modelled.")


def _reply_or_raise(reply: bytes | Lost) -> bytes:
    if reply is DOWN:
        raise ConnectionError("the server is down, or the connection was closed")
    if isinstance(reply, Lost):
        raise TimeoutError("timed out")
    return reply


@fake_of(asyncio.StreamReader, asyncio.StreamWriter, asyncio.Transport)
class WorkerStream(WorkerSocket):
    """The StreamReader, StreamWriter and transport of redis-py's asyncio client, in one object."""

    closed = False

    @property
    def transport(self) -> WorkerStream:
        return self

    def is_closing(self) -> bool:
        return self.closed

    def at_eof(self) -> bool:
        return self.closed

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return default

    def close(self) -> None:
        super().close()
        self.closed = True

    def writelines(self, data: Iterable[bytes]) -> None:
        self.sendall(b"".join(data))

    async def drain(self) -> None:
        """Return immediately, since writes never block."""

    async def wait_closed(self) -> None:
        """Return immediately, since `close` is synchronous."""

    async def read(self, size: int) -> bytes:
        reply: Any = self._next_reply()
        return _reply_or_raise(await self._ask(reply)) if isinstance(reply, Command) else reply

    def _exchange(self, argvs: tuple[Argv, ...]) -> Any:
        return self._command(argvs)  # `read` awaits the reply


class _ConnectionMixin:
    """Makes a redis-py connection open a fake socket instead of a network socket."""

    socket_class: type[WorkerSocket]

    def __init__(
        self,
        *,
        ask: Any,
        new_session: Callable[[], str],
        scripts: dict[bytes, bytes],
        socket_timeout: float | None = None,
        **settings: Any,
    ) -> None:
        super().__init__(**settings)
        self.socket_timeout = socket_timeout
        self._socket_arguments = (ask, new_session, scripts)

    def open(self) -> Any:
        ask, new_session, scripts = self._socket_arguments
        return self.socket_class(ask, new_session(), scripts, self.socket_timeout)


class WorkerConnection(_ConnectionMixin, private_apis.Connection):
    """A connection of the synchronous client."""

    socket_class = WorkerSocket


class AsyncWorkerConnection(_ConnectionMixin, private_apis.AsyncConnection):
    """A connection of the asyncio client."""

    socket_class = WorkerStream

    def open(self) -> Any:
        stream = super().open()
        self.socket_timeout = self.socket_connect_timeout = None  # the scheduler injects timeouts
        return stream


#: The connection class for each of redis-py's two client modules.
_CONNECTIONS: dict[Any, Any] = {redis: WorkerConnection, redis.asyncio: AsyncWorkerConnection}


def plain_client(ask: Any, new_session: Callable[[], str], module: Any = redis) -> Any:
    """Create the client for `me.redis`, `me.aredis` or `lab.redis`: decoded replies, no retries.

    Args:
        ask: executes a command and returns its reply.
        new_session: returns the name for a new connection.
        module: `redis` or `redis.asyncio`.
    """
    # Constructing a client costs more than a typical run, so copy a template. The template omits
    # the driver version, whose lookup is the slowest part.
    client = private_apis.copy_of(plain_template(module))
    settings = _connection_settings(client, ask=ask, new_session=new_session)
    del settings["retry"]  # connections default to no retries, and would copy this object
    client.connection_pool = module.ConnectionPool(_CONNECTIONS[module], **settings)
    return client


def client(
    ask: Any,
    new_session: Callable[[], str],
    module: Any = redis,
    *,
    single_connection_client: bool = False,
    **settings: Any,
) -> Any:
    """Create a client with redis-py's default retries and timeouts, overridden by `settings`."""
    if settings.get("health_check_interval"):
        raise NotModelled("health_check_interval is not modelled. Remove it from the settings.")
    client = module.Redis(**{"protocol": 2, **settings})
    settings = _connection_settings(client, ask=ask, new_session=new_session)
    private_apis.set_connection_class(client, _CONNECTIONS[module], settings)
    return client.client() if single_connection_client else client


def connection_state(client: Any) -> tuple[Any, ...] | None:
    """Return the name, selected database and loaded scripts of each open `me.redis` connection.

    Returns None if the worker has modified the client itself, which rules out state merging.
    """
    template = plain_template(redis)
    if type(client) is not type(template) or not private_apis.matches_template(client, template):
        return None
    sockets = map(private_apis.socket_of, private_apis.connections_of(client))
    sessions = ((sock._session, sock._db, *sock._scripts) for sock in sockets if sock is not None)
    return tuple(sessions)


@functools.cache
def plain_template(module: Any) -> Any:
    """Return the client that `plain_client` copies.

    Make the first call outside any worker, because constructing a client consumes random numbers.
    """
    return module.Redis(
        decode_responses=True,
        retry=module.retry.Retry(NoBackoff(), 0),
        socket_timeout=None,
        protocol=2,
        driver_info=None,
    )


def _connection_settings(client: Any, **callbacks: Any) -> dict[str, Any]:
    # The server keeps the scripts, so a new connection still has them.
    return {**callbacks, "scripts": {}, **private_apis.settings_of(client)}


#: A lost reply is raised as TimeoutError, which redis-py has to catch as `socket.timeout`.
assert TimeoutError is socket.timeout
