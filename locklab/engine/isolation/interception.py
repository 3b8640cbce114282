"""Stop a Python worker's calls to real servers and files, and let the `Guard` decide on them.

Most such calls raise an audit event (PEP 578). The others use something that is already open, or a
driver in C, and are wrapped for as long as the guard is enforced. Code outside the workers, such as
the setup and the stores, is never stopped.

This protects against accidents. Known gaps: other extensions in C, `os.open` with `dir_fd`, writing
to a raw descriptor, a pipe or a memory map that was opened outside the worker, and work that it
hands to a real thread or to a greenlet of its own.

An SQLite connection that was already open loses its own authorizer.
"""

import builtins
import contextlib
import io
import os
import re
import socket
import sqlite3
import ssl
import sys
import weakref
from collections.abc import Callable, Iterator
from functools import cache, partial, reduce, wraps
from types import ModuleType
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from greenlet import getcurrent

from locklab.engine.isolation.callers import Caller
from locklab.engine.isolation.changes import Change, Operation, opening
from locklab.engine.isolation.drivers import ENTRY_POINTS, EntryPoint, ImportWatcher
from locklab.engine.isolation.endpoints import Endpoint
from locklab.engine.isolation.guard import Guard
from locklab.engine.isolation.open_handles import OpenHandles, path_of
from locklab.engine.isolation.own_files import OWN_FILES
from locklab.engine.model.errors import Crashed, NotModelled
from locklab.engine.runtime.process import Process

_WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_DEFAULT_MODE = 0o666
_SQLITE_READS = {
    *(sqlite3.SQLITE_SELECT, sqlite3.SQLITE_READ),
    *(sqlite3.SQLITE_FUNCTION, sqlite3.SQLITE_RECURSIVE),
}
_HANDLES = OpenHandles()


class _Enforcement:
    """A guard that is in force, and the wrappers that are installed for it."""

    def __init__(self, guard: Guard, undo: contextlib.ExitStack) -> None:
        self.guard = guard
        self._undo = undo
        self._files = weakref.WeakSet[Any]()

    def wrap_standard_library(self) -> None:
        for name in "send", "sendall", "sendfile":
            self._wrap(socket.socket, name, _on_send)
        for name in "send", "write":
            self._wrap(ssl.SSLSocket, name, _on_send)
        for module in builtins, io:
            self._replace(module, "open", _guarding_truncation(module.open))

    def wrap_drivers(self) -> None:
        for module in filter(None, map(sys.modules.get, ENTRY_POINTS)):
            self._wrap_driver(module)
        sys.meta_path.insert(0, watcher := ImportWatcher(self._wrap_driver))
        self._undo.callback(sys.meta_path.remove, watcher)

    def _wrap_driver(self, module: ModuleType) -> None:
        for entry in ENTRY_POINTS[module.__name__]:
            *owners, name = entry.path.split(".")
            check = partial(_on_driver_call, module.__name__, entry)
            with contextlib.suppress(AttributeError):  # Another version may lack it.
                self._wrap(reduce(getattr, owners, module), name, check)

    def wrap_open_handles(self) -> None:
        files, databases = _HANDLES.find()
        for file, path in files.items():
            if file not in self._files:
                self._files.add(file)
                self._wrap_file(file, path)
        for connection, path in databases.items():
            connection.set_authorizer(partial(_authorize, path))
            self._undo.callback(_unless_closed, connection.set_authorizer, None)

    def _wrap_file(self, file: Any, path: str) -> None:
        if isinstance(file, io.TextIOWrapper):  # A `csv.writer` has already looked up its `write`.
            self._undo.callback(_unless_closed, file.reconfigure, write_through=file.write_through)
            file.reconfigure(write_through=True)
            return
        can_overwrite = "+" in file.mode and "a" not in file.mode
        writing = Change(Operation.WRITE if can_overwrite else Operation.APPEND, path)
        self._wrap(file, "write", lambda *_: _on_changes("write", writing))
        self._wrap(file, "truncate", lambda *_: _on_write("truncate", path))

    def _wrap(self, owner: Any, name: str, check: Callable[..., None]) -> None:
        self._replace(owner, name, _checked(getattr(owner, name), check))

    def _replace(self, owner: Any, name: str, replacement: Any) -> None:
        if name in vars(owner):
            self._undo.callback(setattr, owner, name, vars(owner)[name])
        else:
            self._undo.callback(delattr, owner, name)
        setattr(owner, name, replacement)


#: A search can start a simulation of its own, so the last one applies.
_enforced: list[_Enforcement] = []


@contextlib.contextmanager
def enforcing(guard: Guard) -> Iterator[None]:
    """Apply the guard to every Python worker in the block, and remove their files afterwards."""
    _install_hook()
    with OWN_FILES.removed_afterwards(), contextlib.ExitStack() as undo:
        _enforced.append(enforcement := _Enforcement(guard, undo))
        undo.callback(_enforced.pop)
        enforcement.wrap_standard_library()
        enforcement.wrap_drivers()
        enforcement.wrap_open_handles()
        yield


def refresh() -> None:
    """Also cover what a setup function has just opened, and the SQL that it has compiled."""
    if _enforced:
        _enforced[-1].wrap_open_handles()


def _in_worker() -> bool:
    return bool(_enforced) and getattr(getcurrent(), "process", None) is not None


def _ask(call: str, decide: Callable[..., str], *arguments: Any) -> None:
    """Fail the worker's run, even if it catches the exception, unless the guard allows the call."""
    if not _in_worker():
        return
    thread: Any = getcurrent()
    guard, process, caller = _enforced[-1].guard, thread.process, Caller(sys._getframe())
    if caller.is_exempt:
        return
    thread.process = None  # The guard needs the real clock, and its own calls are not checked.
    try:
        reason = decide(guard, process, caller, *arguments)
    finally:
        thread.process = process
    if reason:
        process.ensure_running()  # The cleanup of a discarded run is only stopped.
        message = f"Worker {process.name} called {caller.describe(call)}, which tried {reason}."
        guard.rejection = guard.rejection or message
        raise NotModelled(message)


# -- Wrappers --------------------------------------------------------------------------------------


def _checked(original: Callable[..., Any], check: Callable[..., None]) -> Callable[..., Any]:
    @wraps(original)
    def checked(*args: Any, **kwargs: Any) -> Any:
        if _in_worker():
            check(*args, **kwargs)
        return _call(original, *args, **kwargs)

    return checked


def _call(original: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Call a function in C. Its errors are raised explicitly, or they would count as our bugs."""
    try:
        return original(*args, **kwargs)
    except Exception as error:
        assert error.__traceback__ is not None
        raise error.with_traceback(error.__traceback__.tb_next)  # noqa: B904


def _guarding_truncation(original: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap `open`. A worker may append to a log, but must not use that handle to empty it."""

    @wraps(original)
    def guarded_open(*args: Any, **kwargs: Any) -> Any:
        file = _call(original, *args, **kwargs)
        if _in_worker() and "a" in str(getattr(file, "mode", "")):
            _ask("open", _guard_truncation, file)
        return file

    return guarded_open


def _guard_truncation(guard: Guard, _: Process, __: Caller, file: Any) -> str:
    path = _resolve(file.name)
    if path and guard.files.is_damaged_by(Change(Operation.WRITE, path)):
        reference = weakref.ref(file)  # A cycle would keep a forgotten file from being closed.
        truncate = type(file).truncate
        file.truncate = _checked(
            lambda *size: truncate(reference(), *size), lambda *_: _on_write("truncate", path)
        )
    return ""


def _unless_closed(method: Callable[..., Any], *args: Any, **kwargs: Any) -> None:
    with contextlib.suppress(OSError, ValueError, sqlite3.Error):
        method(*args, **kwargs)


def _authorize(path: str, action: int, *_: Any) -> int:
    """SQLite asks this while it compiles a statement. It would discard an exception."""
    try:
        if action not in _SQLITE_READS:
            _on_write("sqlite3.Connection.execute", path)
    except NotModelled, Crashed:
        return sqlite3.SQLITE_DENY
    return sqlite3.SQLITE_OK


def _on_send(sock: socket.socket, *_: Any, **__: Any) -> None:
    with contextlib.suppress(OSError):  # It is not connected, so the call will fail.
        _ask("socket.send", Guard.use_socket, sock, sock.getpeername())


def _on_driver_call(module: str, entry: EntryPoint, /, *args: Any, **kwargs: Any) -> None:
    _ask(module, Guard.reach, entry.destination(*args, **kwargs))


# -- Audit events ----------------------------------------------------------------------------------


def _resolve(path: Any, folder_descriptor: int | None = -1) -> str:
    """Return the absolute path, with only its last part left as a link. Return "" if invalid."""
    if isinstance(path, int):
        return path_of(path)
    with contextlib.suppress(TypeError, ValueError):
        name = os.fsdecode(path)
        if folder_descriptor is not None and folder_descriptor >= 0:
            name = os.path.join(path_of(folder_descriptor), name)
        folder, name = os.path.split(name.rstrip(os.sep) or name)
        return os.path.normpath(os.path.join(os.path.realpath(folder), name))
    return ""


def _on_changes(call: str, *changes: Change) -> None:
    _ask(call, Guard.change, [each for each in changes if each.path])


def _on_write(call: str, path: Any, folder_descriptor: int | None = -1) -> None:
    _on_changes(call, *opening(_resolve(path, folder_descriptor), os.O_WRONLY, 0))


def _on_open(path: Any, _: str | None, flags: int) -> None:
    if flags & _WRITING and not isinstance(path, int):
        _on_changes("open", *opening(_resolve(path), flags, _DEFAULT_MODE))


def _on_remove(call: str, path: Any, folder_descriptor: int) -> None:
    _on_changes(call, Change(Operation.REMOVE, _resolve(path, folder_descriptor)))


def _on_rename(old: Any, new: Any, old_folder: int, new_folder: int) -> None:
    old, new = _resolve(old, old_folder), _resolve(new, new_folder)
    removal = Change(Operation.REMOVE, old, renamed_to=new)
    _on_changes("os.rename", removal, Change(Operation.WRITE, new, source=old))


def _on_create(call: str, path: Any, folder_descriptor: int, source: str = "") -> None:
    path = _resolve(path, folder_descriptor)
    _on_changes(call, Change(Operation.WRITE, path, source=source, is_exclusive=True))


def _on_link(old: Any, new: Any, old_folder: int, new_folder: int) -> None:
    _on_create("os.link", new, new_folder, _resolve(old, old_folder))


def _on_sqlite_connect(database: Any) -> None:
    """Opening a database counts as a change, unless it is in memory or read-only."""
    name = os.fsdecode(database) if isinstance(database, str | bytes | os.PathLike) else ""
    if name.startswith("file:"):
        uri = urlsplit(name)
        if {"ro", "memory"}.intersection(parse_qs(uri.query).get("mode", ())):
            return
        name = re.sub(r"^/(?=[A-Za-z]:)", "", unquote(uri.path))  # as in file:/C:/shop.db
    if name not in ("", ":memory:"):
        flags = os.O_RDWR | os.O_CREAT
        _on_changes("sqlite3.connect", *opening(_resolve(name), flags, _DEFAULT_MODE))


def _on_look_up(host: Any, port: Any, _: int, kind: int, __: int) -> None:
    """Decide before a server's name is resolved. If that failed, a worker might go on and pass."""
    port = int(port) if isinstance(port, str) and port.isdecimal() else port
    if host and port and isinstance(port, int) and kind == socket.SOCK_STREAM:
        _ask("socket.getaddrinfo", Guard.reach, Endpoint(os.fsdecode(host).lower(), port))


def _on_connect(sock: socket.socket, address: Any) -> None:
    if sock.type != socket.SOCK_DGRAM:  # That only chooses the peer for `send`.
        _ask("socket.connect", Guard.use_socket, sock, address)


def _on_send_to(sock: socket.socket, address: Any) -> None:
    if address is None:
        _on_send(sock)
    else:
        _ask("socket.sendto", Guard.use_socket, sock, address)


def _on_process(call: str, *_: Any) -> None:
    _ask(call, Guard.start_process)


_PROCESS_EVENTS = (
    *("subprocess.Popen", "os.system", "os.exec", "os.spawn", "os.posix_spawn", "os.startfile"),
    *("os.fork", "os.forkpty", "_posixsubprocess.fork_exec", "_winapi.CreateProcess"),
)
#: Each handler takes the arguments of its event; see the table of audit events in Python's manual.
_HANDLERS: dict[str, Callable[..., None]] = {
    "open": _on_open,
    "os.truncate": lambda path, _: _on_write("os.truncate", path),
    "os.utime": lambda path, _, __, folder: _on_write("os.utime", path, folder),
    "os.remove": partial(_on_remove, "os.remove"),
    "os.rmdir": partial(_on_remove, "os.rmdir"),
    "os.rename": _on_rename,
    "os.mkdir": lambda path, _, folder: _on_create("os.mkdir", path, folder),
    "os.symlink": lambda _, path, folder: _on_create("os.symlink", path, folder),
    "os.link": _on_link,
    "_winapi.CopyFile2": lambda _, path, __: _on_open(path, None, os.O_WRONLY | os.O_CREAT),
    "sqlite3.connect": _on_sqlite_connect,
    "socket.getaddrinfo": _on_look_up,
    "socket.bind": lambda sock, _: _ask("socket.bind", Guard.bind, sock),
    "socket.connect": _on_connect,
    "socket.sendto": _on_send_to,
    "socket.sendmsg": _on_send_to,
    **{event: partial(_on_process, event) for event in _PROCESS_EVENTS},
}


def _on_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "sqlite3.connect" or (event == "open" and arguments[2] & _WRITING):
        opener = sys._getframe(1).f_back
        is_ours = opener and str(opener.f_globals.get("__name__")).startswith("locklab.stores.")
        _HANDLES.is_stale |= not is_ours
    if _in_worker():
        _HANDLERS[event](*arguments)


@cache
def _install_hook() -> None:
    """A hook cannot be removed, and Python calls it even for `id()`, so it must return quickly."""

    def hook(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _HANDLERS:
            _on_event(event, arguments)

    sys.addaudithook(hook)
