"""Wrap the undocumented APIs of redis-py, fakeredis, PyMySQL and the standard library.

Any release of a dependency can change these APIs, so their use is confined to this module, which
tests/project/test_private_names.py enforces. Each wrapper has a test in
tests/locklab/engine/redis/test_private_apis.py that identifies what an upgrade broke.
pyproject.toml allows only versions that pass those tests.
"""

import _threading_local
import asyncio
import contextlib
import copy
import functools
import inspect
import itertools
import math
import queue
import random
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import SimpleNamespace
from typing import Any

import redis.asyncio
from fakeredis import FakeServer
from fakeredis import _msgs as messages
from fakeredis._commands import Key, Signature
from fakeredis._core._database import Item, delete_keys
from fakeredis._helpers import NoResponse, SimpleError, SimpleString, compile_pattern
from fakeredis._socket import FakeSocket
from fakeredis.commands_mixins.scripting_mixin import LUA_MODULE, _convert_redis_arg
from fakeredis.model import Hash, XStream
from fakeredis.model._command_info import is_write_command
from redis.client import CaseInsensitiveDict
from redis.connection import AbstractConnection

from locklab.engine.model import resp

__all__ = [
    "Item",
    "Key",
    "Signature",
    "SimpleError",
    "XStream",
    "compile_pattern",
    "delete_keys",
    "is_write_command",
    "messages",
]

# -- redis-py --------------------------------------------------------------------------------------

#: Prefixes of the redis-py modules that read the clock only for metrics and bookkeeping.
REDIS_METRICS_MODULES = (
    *("redis.client", "redis.connection", "redis.observability", "redis.maint_"),
    *("redis.asyncio.client", "redis.asyncio.connection", "redis.asyncio.observability"),
)

#: For recognizing stack frames: the code of `execute_command`, and the name of decorator wrappers.
EXECUTE_COMMAND_CODE, WRAPPER_NAME = redis.Redis.execute_command.__code__, "wrapper"


def client_and_options(variables: Mapping[str, Any]) -> tuple[Any, dict[str, Any]]:
    """Extract the client and the reply-parsing options from the locals of `execute_command`."""
    options = variables["options"].items()
    return variables["self"], {name: value for name, value in options if name != "keys"}


class Connection(AbstractConnection):
    """A redis-py connection that uses the socket-like object returned by `open`."""

    def open(self) -> Any:
        raise NotImplementedError

    def _connect(self) -> Any:
        return self.open()

    def _host_error(self) -> str:
        return "socket"

    def repr_pieces(self) -> list[tuple[str, Any]]:
        return [("lab", "simulated")]

    def can_read(self, timeout: float = 0) -> bool:
        return False


class AsyncConnection(redis.asyncio.connection.AbstractConnection):
    """An asyncio redis-py connection. `open` returns an object that is both reader and writer."""

    _reader: Any
    _writer: Any

    def open(self) -> Any:
        raise NotImplementedError

    async def _connect(self) -> None:
        self._reader = self._writer = self.open()

    def _host_error(self) -> str:
        return "socket"

    def repr_pieces(self) -> list[tuple[str, Any]]:
        return [("lab", "simulated")]

    async def can_read(self, timeout: float = 0) -> bool:
        return False

    can_read_destructive = can_read  # its name before redis-py 8

    def __del__(self, *_: Any) -> None:
        """Skip the base class's cleanup, because there is no socket to close."""


def socket_of(connection: Any) -> Any:
    """Return the socket of an open synchronous connection."""
    return connection._sock


def connections_of(client: Any) -> list[Any]:
    """Return the idle and active connections in a synchronous client's pool."""
    pool = client.connection_pool
    return [*pool._available_connections, *pool._in_use_connections]


def copy_of(client: Any) -> Any:
    """Copy a client and its response callbacks, which is much faster than creating a client."""
    clone = copy.copy(client)
    clone.response_callbacks = CaseInsensitiveDict({})
    dict.update(clone.response_callbacks, client.response_callbacks)  # keys are already uppercase
    return clone


def matches_template(client: Any, template: Any) -> bool:
    """Whether a copied client still equals its template, ignoring the connection pool."""
    expected = vars(template) | {name: vars(client)[name] for name in _PER_COPY_ATTRIBUTES}
    same = all(name in expected and expected[name] is value for name, value in vars(client).items())
    return same and bool(client.response_callbacks == template.response_callbacks)


_PER_COPY_ATTRIBUTES = "connection_pool", "response_callbacks"


def settings_of(client: Any) -> dict[str, Any]:
    """Return a client's connection options, except those that are specific to the transport."""
    settings = client.connection_pool.connection_kwargs
    return {name: settings[name] for name in _SETTINGS & settings.keys()}


#: The options of every connection class, except those for redis-py's maintenance notifications,
#: such as maintenance_state, orig_host_address and oss_cluster_maint_notifications_handler.
_SETTINGS = {
    name
    for name in inspect.signature(AbstractConnection.__init__).parameters
    if name != "self" and not name.startswith(("maint", "orig", "oss"))
}


def set_connection_class(client: Any, connection: type, settings: Mapping[str, Any]) -> None:
    """Make the client create future connections with this class and these options."""
    client.connection_pool.connection_class = connection
    client.connection_pool.connection_kwargs = settings


# -- fakeredis -------------------------------------------------------------------------------------


class FakeConnection(FakeSocket):
    """A fakeredis connection that exposes its private extension points as public hooks."""

    #: True while a blocked command is being retried.
    retrying = False

    def __init__(self, server: FakeServer) -> None:
        super().__init__(server, db=0, client_class=redis.Redis)

    # -- Hooks for subclasses ----------------------------------------------------------------------

    def on_reply(self, reply: Any) -> None:
        """Handle one reply from the server."""
        raise NotImplementedError

    def on_error(self, message: str) -> None:
        """Observe an error, including one inside a transaction or one that a script catches."""

    def wait(self, seconds: float) -> None:
        """Handle a command that blocks instead of replying. A timeout of 0 means forever."""
        raise NotImplementedError

    def custom_command(self, name: str) -> tuple[Callable[..., Any], Signature] | None:
        """Look up a custom command. Its function receives this connection as first argument."""
        raise NotImplementedError

    def script_command(self, argv: tuple[bytes, ...]) -> tuple[bytes, ...]:
        """Return the command to run for a script's `redis.call`."""
        return argv

    def on_call(
        self, argv: tuple[bytes, ...], keys: list[bytes], run: Callable[[], Any], *, in_script: bool
    ) -> Any:
        """Wrap each command that runs, also in a transaction or script. Errors are returned."""
        return run()

    def lua_libraries(self, runtime: Any) -> Mapping[bytes, Mapping[bytes, Any]]:
        """Return Lua libraries that extend or override those of fakeredis."""
        return {}

    # -- Connection state --------------------------------------------------------------------------

    @property
    def protocol(self) -> int:
        """The RESP version used for replies."""
        protocol: int = self._client_info["resp"]
        return protocol

    @protocol.setter
    def protocol(self, protocol: int) -> None:
        self._client_info["resp"] = protocol

    @property
    def database_number(self) -> int:
        """The number of the selected database."""
        return self._db_num

    @property
    def database(self) -> Any:
        return self._db

    @property
    def watched(self) -> Iterable[tuple[bytes, Any]]:
        """The (key, database) pairs under WATCH."""
        return self._watches

    @property
    def dirty(self) -> bool:
        """Whether a watched key has changed."""
        return self._watch_notified

    def restore_watches(self, keys: Iterable[tuple[bytes, int]], dirty: bool) -> None:
        for key, number in keys:
            database = self._server.dbs[number]
            self._watches.add((key, database))
            database.add_watch(key, self)
        self._watch_notified = dirty

    def clear_watches(self) -> None:
        self._clear_watches()

    # -- Overrides of fakeredis methods ------------------------------------------------------------

    def put_response(self, msg: Any) -> None:
        self.on_reply(msg)

    def _run_command(self, func: Any, sig: Signature, args: list[Any], from_script: bool) -> Any:
        types: Iterable[Any] = itertools.chain(sig.fixed, itertools.cycle(sig.repeat))
        keys = [word for word, kind in zip(args, types, strict=False) if isinstance(kind, Key)]
        run = functools.partial(super()._run_command, func, sig, args, from_script)
        return self.on_call((sig.name.encode(), *args), keys, run, in_script=from_script)

    def _decode_result(self, result: Any) -> Any:
        """Keep simple strings and errors distinguishable from bulk strings."""
        if isinstance(result, list):
            return [self._decode_result(element) for element in result]
        if isinstance(result, SimpleString):
            return resp.Status(result.value)
        if isinstance(result, SimpleError):
            self.on_error(result.value)
            return resp.ErrorReply(result.value)
        return result

    def _blocking(self, timeout: float | None, attempt: Any, shape: Any = None) -> Any:
        """Try a blocking command once, and call the hook instead of blocking the thread."""
        result = attempt(not self.retrying)
        if result is None and not self._in_transaction:
            self.wait(timeout or 0)
            return NoResponse()
        return shape(result) if shape else result

    def _expireat(self, key: Any, timestamp: float, *options: bytes, **kwargs: Any) -> int:
        """Delete a key immediately if its new deadline is not in the future, as Redis does."""
        changed: int = super()._expireat(key, timestamp, *options, **kwargs)
        if changed and timestamp <= self._db.time:
            key.value = None
        return changed

    def _get_server_runtime(self, server: FakeServer) -> Any:
        initialized = hasattr(server, "_lua_runtime")
        runtime = super()._get_server_runtime(server)
        if not initialized:
            lua_globals = runtime.globals()
            for name, functions in self.lua_libraries(runtime).items():
                lua_globals[name] = lua_globals[name] or runtime.table()
                for member, function in functions.items():
                    lua_globals[name][member] = function
            untyped: Any = server
            untyped._lua_expected_globals.update(lua_globals.keys())  # the allowlist of globals
        return runtime

    def _lua_redis_call(
        self, runtime: Any, expected_globals: set[Any], op: bytes, *args: Any
    ) -> Any:
        run = functools.partial(super()._lua_redis_call, runtime, expected_globals)
        return self._call_from_lua(run, op, *args)

    def _function_redis_call(self, runtime: Any, read_only: bool, *args: Any) -> Any:
        run = functools.partial(super()._function_redis_call, runtime, read_only)
        return self._call_from_lua(run, *args) if args else run()

    def _call_from_lua(self, run: Callable[..., Any], *args: Any) -> Any:
        try:
            return run(*self.script_command(tuple(map(_convert_redis_arg, args))))
        except SimpleError as error:
            self.on_error(error.value)
            raise

    def _convert_lua_result(self, result: Any, nested: bool = True) -> Any:
        """Keep only the first of a script's return values, as Redis does."""
        first = result[0] if isinstance(result, tuple) else result
        return super()._convert_lua_result(first, nested)

    def _name_to_func(self, cmd_name: str) -> Any:
        if custom := self.custom_command(cmd_name):
            function, signature = custom
            return functools.partial(function, self), signature
        return super()._name_to_func(cmd_name)


def is_table(value: Any) -> bool:
    """Whether a Lua value is a table."""
    return bool(LUA_MODULE.lua_type(value) == "table")


def set_key(connection: FakeConnection, key: Any, value: bytes, *options: bytes) -> Any:
    """Run the built-in SET. `key` is the key object that fakeredis passes to command handlers."""
    return connection.set_(key, value, *options)


def databases(server: FakeServer) -> Mapping[int, Any]:
    """Return the server's databases by number. Looking up a missing one creates it."""
    by_number: Mapping[int, Any] = server.dbs
    return by_number


def set_version(server: FakeServer, kind: Any, version: tuple[int, ...]) -> None:
    server.version, server.server_type = version, kind
    vars(server).pop("_lua_runtime", None)  # its globals depend on the version


def function_libraries(server: FakeServer) -> dict[bytes, Any]:
    """Return the server's own table of what FUNCTION LOAD has loaded. Each entry has its `code`."""
    engine = vars(server).get("_lua_functions")  # created by the first FUNCTION command
    return {} if engine is None else engine.libraries


def raw_entries(database: Any) -> dict[bytes, Any]:
    """Return a database's entries, including expired ones that have not been removed yet."""
    entries: dict[bytes, Any] = database._dict
    return entries


def field_expiries(value: Any) -> Mapping[bytes, int]:
    """Return the expiry time, in Unix milliseconds, of each hash field that has a TTL."""
    expiry_times: Mapping[bytes, int] = value._expirations if isinstance(value, Hash) else {}
    return expiry_times


def raw_hash_fields(value: Any) -> Mapping[bytes, bytes]:
    """Return a hash's fields, including expired ones that have not been removed yet."""
    entries: Mapping[bytes, bytes] = value._values
    return entries


def stream_entries(stream: Any) -> Mapping[Any, list[bytes]]:
    """Return the fields and values of a stream's entries by ID, oldest first."""
    entries: Mapping[Any, list[bytes]] = stream._values_dict
    return entries


def stream_groups(value: Any) -> Mapping[bytes, Any]:
    """Return a stream's consumer groups by name. Other types have none."""
    return value._groups if isinstance(value, XStream) else {}


def copy_for_snapshot(value: Any) -> Any:
    """Copy a value for a snapshot, so that reading it does not expire any hash fields."""
    clone = copy.deepcopy(value)
    if isinstance(clone, Hash):
        clone._expired_fields.clear()
        clone._expiry_heap.clear()
    for group in stream_groups(clone).values():
        group.stream = None  # a value with a reference cycle has no fingerprint
    return clone


def copy_from_snapshot(value: Any) -> Any:
    """Copy a value from a snapshot, and enable the expiry of its hash fields again."""
    clone = copy.deepcopy(value)
    if isinstance(clone, Hash):
        clone._expiry_heap[:] = sorted(
            (expiry, name) for name, expiry in clone._expirations.items()
        )
    for group in stream_groups(clone).values():
        group.stream = clone
    return clone


def clear(database: Any) -> None:
    """Remove all keys without notifying the connections that watch them."""
    database._dict.clear()
    database._expiry_heap.clear()


def remove(database: Any, key: bytes) -> None:
    """Remove a key and notify the connections that watch it."""
    for connection in list(database._watches.get(key, ())):
        connection.notify_watch()
    del database._dict[key]


@functools.lru_cache(maxsize=1)
def _fakeredis_modules(module_count: int) -> list[Any]:
    """Return fakeredis's loaded modules. `module_count` only invalidates the cache."""
    return [module for name, module in list(sys.modules.items()) if name.startswith("fakeredis")]


class FakeClock:
    """Temporarily replaces the `time` module inside fakeredis with a fixed virtual time."""

    def __init__(self) -> None:
        modules = _fakeredis_modules(len(sys.modules))
        self._modules = [module for module in modules if getattr(module, "time", None) is time]

    @contextlib.contextmanager
    def at(self, now_s: float) -> Iterator[None]:
        if now_s * 1000 < round(now_s * 1000):  # fakeredis truncates to whole milliseconds
            now_s = math.nextafter(now_s, math.inf)
        virtual = SimpleNamespace(time=lambda: now_s, monotonic=lambda: now_s)
        for module in self._modules:
            module.time = virtual
        try:
            yield
        finally:
            for module in self._modules:
                module.time = time


# -- asyncio ---------------------------------------------------------------------------------------

#: The policy class that creates and tracks each thread's event loop. It is None if Python has no
#: policies, as is planned for 3.16.
LoopPolicy: type | None = getattr(asyncio.events, "_BaseDefaultEventLoopPolicy", None)
_RUN_ONCE = asyncio.BaseEventLoop._run_once.__code__  # type: ignore[attr-defined]


class EventLoop(asyncio.BaseEventLoop):
    """An event loop without I/O. It acts as its own selector, so subclasses control waiting."""

    _ready: Any
    _scheduled: Any
    _default_executor: Any

    def __init__(self) -> None:
        super().__init__()
        self._selector = self

    def wait(self, seconds: float | None) -> None:
        """Wait where asyncio would poll for I/O. None means that there is no timeout."""
        raise NotImplementedError

    def thread(self) -> Any:
        """Return the simulated thread that runs the current task."""
        raise NotImplementedError

    def has_ready_callbacks(self) -> bool:
        """Whether any callback is ready to run."""
        return bool(self._ready)

    def is_checking_empty_timer_queue(self) -> bool:
        """Whether the loop is reading the clock only to check an empty timer queue.

        This inspects the call stack, so it must be called directly from `time`.
        """
        return sys._getframe(2).f_code is _RUN_ONCE and not self._scheduled

    def stop_executor(self) -> None:
        if self._default_executor is not None:
            self._default_executor.shutdown()

    # -- Called by asyncio -------------------------------------------------------------------------

    def select(self, timeout: float | None) -> tuple[()]:
        self.wait(timeout)
        return ()

    def _process_events(self, events: tuple[()]) -> None:
        """Do nothing, because there are no I/O events."""

    def _write_to_self(self) -> None:
        """Skip the wakeup, because `wait` checks for ready callbacks itself."""


def running_loop() -> asyncio.AbstractEventLoop | None:
    return asyncio._get_running_loop()


def set_running_loop(loop: asyncio.AbstractEventLoop | None) -> None:
    asyncio._set_running_loop(loop)


def suspend_task() -> asyncio.Task[Any] | None:
    """Detach the current task from this thread, and return it for `resume_task`.

    Python tracks the current task per thread, which all greenlets share.
    """
    task = None
    if (loop := running_loop()) and (task := asyncio.current_task(loop)):
        asyncio._leave_task(loop, task)
    return task


def resume_task(task: asyncio.Task[Any] | None) -> None:
    """Make a suspended task current again. Its loop must be the running loop."""
    if task is not None:
        asyncio._enter_task(task.get_loop(), task)


# -- threading, queue and random -------------------------------------------------------------------

#: Pure-Python versions of C classes. They are built on `threading` locks, which can be patched.
PythonRLock: Any = threading._PyRLock  # type: ignore[attr-defined]
PythonSimpleQueue: Any = queue._PySimpleQueue  # type: ignore[attr-defined]
PythonLocal = _threading_local.local

#: Patch targets in `threading`: its internal lock factory and the counter behind "Thread-1".
LOCK_IN_THREADING = (threading, "_allocate_lock")
COUNTER_IN_THREADING = (threading, "_counter")


def attributes_of_local(local: Any) -> dict[str, Any]:
    """Return the attributes of a `PythonLocal` for the thread that accessed it last."""
    attributes: dict[str, Any] = object.__getattribute__(local, "__dict__")
    return attributes


def was_started(thread: threading.Thread) -> bool:
    started: bool = thread._started.is_set()  # type: ignore[attr-defined]
    return started


def mark_started(thread: threading.Thread, ident: int) -> None:
    """Mark a simulated thread as started, without making the interpreter join it at exit."""
    untyped: Any = thread
    untyped._started.set()
    untyped._ident = ident
    untyped._os_thread_handle = threading._make_thread_handle(0)  # type: ignore[attr-defined]
    untyped._os_thread_handle._set_done()


def random_functions() -> list[str]:
    """Name the functions in `random` that use the module's global generator."""
    shared = random._inst
    return [
        name for name, value in vars(random).items() if getattr(value, "__self__", None) is shared
    ]


# -- PyMySQL (tested against a server in tests/locklab/stores/mysql/test_store.py) -----------------


def send_statements(connection: Any, statements: Iterable[str]) -> None:
    """Pipeline statements without reading their results. Each must be shorter than 16 MB."""
    packets = [b"\3" + sql.encode(connection.encoding) for sql in statements]  # COM_QUERY
    connection._write_bytes(
        b"".join(len(packet).to_bytes(4, "little") + packet for packet in packets)
    )


def read_result(connection: Any) -> Any:
    """Read the result of the next pipelined statement.

    The result has `description`, `rows` and `affected_rows`. Its `server_status` is set only for
    statements without a result set.
    """
    connection._next_seq_id = 1
    connection._read_query_result()
    return connection._result


def send_bytes(connection: Any, packets: bytes) -> None:
    """Send raw packets without reading the response."""
    connection._write_bytes(packets)


def read_packet(connection: Any) -> bytes:
    """Read one packet's payload. A payload of 16 MB continues in the next packet."""
    size = int.from_bytes(connection._read_bytes(4)[:3], "little")
    packet: bytes = connection._read_bytes(size)
    return packet
