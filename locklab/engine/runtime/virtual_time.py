"""Patches the standard library so that workers run deterministically on virtual time.

Virtual time is a whole number of milliseconds that advances only on a time step (`t`). During a
search, the functions for clocks, randomness, output, threads and asyncio are replaced by
dispatchers. A dispatcher calls the simulated version inside a worker and the original elsewhere.
The originals are restored afterwards, even after an exception.

Calls made directly from C code and the iteration order of sets cannot be patched. A worker that
depends on them is nondeterministic.
"""

import asyncio
import builtins
import contextlib
import ctypes
import datetime
import functools
import inspect
import logging
import os
import queue
import random
import signal
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any

from greenlet import getcurrent

from locklab.engine.model.timestamps import start_s
from locklab.engine.redis import private_apis
from locklab.engine.runtime import dates, tasks, threads
from locklab.engine.runtime.patching import raise_if_internal, reporting_internal_errors
from locklab.engine.runtime.process import Process

Replacement = Callable[..., Any]
_GMTIME = time.gmtime


def current_process() -> Process | None:
    """The process whose code is running right now, or None outside of workers."""
    return getattr(getcurrent(), "process", None)


def _virtual_clock(scale: int, origin_s: Callable[[], int] = lambda: 0) -> Replacement:
    """Create a virtual clock with `scale` ticks per second that starts at `origin_s()`."""

    def read(process: Process) -> float | int:
        caller, zero_s = sys._getframe(2), origin_s()
        instrumentation = dates.is_instrumentation(caller)
        if scale == 1 and not instrumentation:
            return process.read_clock_seconds(zero_s, caller)
        now_ms = process.now_ms if instrumentation else process.read_clock()
        if scale == 1:
            return zero_s + now_ms / 1000
        return (zero_s * 1000 + now_ms) * (scale // 1000)

    return read


def _default_to_now(convert: Callable[..., Any], time_index: int = 0) -> Replacement:
    """Wrap a function such as `time.gmtime` so that its time argument defaults to virtual time."""

    def convert_with_default(process: Process, *args: Any) -> Any:
        if len(args) > time_index and args[time_index] is not None:
            return convert(*args)
        seconds = start_s() + dates.read_ms(process, depth=2) / 1000
        # `strftime` takes a `struct_time` after its format. The other functions take seconds.
        return convert(*args[:time_index], _GMTIME(seconds) if time_index else seconds)

    return convert_with_default


def _uuid1(process: Process, *_: Any, **__: Any) -> uuid.UUID:
    return uuid.UUID(int=process.random.getrandbits(128), version=1)


def _print(process: Process, *values: Any, sep: str | None = " ", **_: Any) -> None:
    """Redirect `print` to the trace, because a search runs each worker many times."""
    process.note((" " if sep is None else sep).join(map(str, values)), printed=True)


def _log(process: Process, logger: logging.Logger, record: logging.LogRecord) -> None:
    """Redirect log records to the trace instead of the logger's handlers."""
    process.note(record.getMessage())


def _loop_patch(name: str, virtual: Replacement) -> tuple[Any, str, Replacement]:
    """Patch the policy if there is one, because asyncio's C code bypasses the module's function."""
    if private_apis.LoopPolicy is None:
        return asyncio, name, virtual
    return private_apis.LoopPolicy, name, lambda process, _, *args: virtual(process, *args)


_PATCHES: list[tuple[Any, str, Replacement]] = [
    (time, "time", _virtual_clock(1, start_s)),
    (time, "monotonic", _virtual_clock(1)),
    # Starts at 1, because timing code often takes a start time of 0 to mean "not started".
    (time, "perf_counter", _virtual_clock(1, lambda: 1)),
    (time, "time_ns", _virtual_clock(1_000_000_000, start_s)),
    (time, "monotonic_ns", _virtual_clock(1_000_000_000)),
    (time, "perf_counter_ns", _virtual_clock(1_000_000_000, lambda: 1)),
    (time, "gmtime", _default_to_now(time.gmtime)),
    (time, "localtime", _default_to_now(time.localtime)),
    (time, "ctime", _default_to_now(time.ctime)),
    (time, "strftime", _default_to_now(time.strftime, time_index=1)),
    (time, "sleep", lambda process, seconds: process.sleep(seconds)),
    (os, "urandom", lambda process, size: process.random.randbytes(size)),
    (uuid, "uuid1", _uuid1),
    (builtins, "print", _print),
    (builtins, "__import__", dates.import_module),
    (logging.Logger, "callHandlers", _log),
    (threading, "Lock", threads.Lock),
    (*private_apis.LOCK_IN_THREADING, threads.Lock),
    (threading, "RLock", lambda process: private_apis.PythonRLock()),
    (
        threading,
        "local",
        lambda process, *args, **kwargs: private_apis.PythonLocal(*args, **kwargs),
    ),
    (threading, "get_ident", threads.ident),
    (threading, "current_thread", threads.current),
    (*private_apis.COUNTER_IN_THREADING, lambda process: len(process.threads)),
    (threading.Thread, "start", threads.start),
    (threading.Thread, "is_alive", threads.is_alive),
    (threading.Thread, "join", threads.join),
    # The only queue implemented in C. Executors use it.
    (queue, "SimpleQueue", lambda process: private_apis.PythonSimpleQueue()),
    (asyncio.BaseEventLoop, "run_forever", tasks.run_forever),
    _loop_patch("new_event_loop", tasks.new_event_loop),
    _loop_patch("set_event_loop", tasks.set_event_loop),
    _loop_patch("get_event_loop", tasks.get_event_loop),
    (asyncio, "all_tasks", tasks.all_tasks),
    (asyncio, "as_completed", tasks.as_completed),
    (asyncio, "sleep", tasks.sleep),
]


def _random_function(name: str) -> Replacement:
    return lambda process, *args, **kwargs: getattr(process.random, name)(*args, **kwargs)


_PATCHES += [(random, name, _random_function(name)) for name in private_apis.random_functions()]


def _dispatcher(original: Any, virtual: Replacement) -> Any:
    """Create a function that calls `virtual` inside a worker and `original` elsewhere."""
    if inspect.iscoroutinefunction(virtual):
        virtual = reporting_internal_errors(virtual)

    @functools.wraps(original)
    def dispatch(*args: Any, **kwargs: Any) -> Any:
        process = current_process()
        if process is None:
            return original(*args, **kwargs)
        try:
            return virtual(process, *args, **kwargs)
        except Exception as error:
            raise_if_internal(error)
            raise

    return dispatch


_DISPATCHERS = [
    (owner, name, getattr(owner, name), _dispatcher(getattr(owner, name), virtual))
    for owner, name, virtual in _PATCHES
]
#: The replacement for each patched module or module attribute, by the `id` of the original.
_REPLACEMENTS_BY_ID = {
    id(original): dispatch
    for owner, _, original, dispatch in _DISPATCHERS
    if isinstance(owner, ModuleType)
}
_REPLACEMENTS_BY_ID[id(datetime)] = dates.MODULE
_REPLACEMENTS_BY_ID |= {
    id(getattr(datetime, name)): cls for name, cls in dates.REPLACEMENTS.items()
}
_patch_lock = threading.RLock()
#: Left out of the cached scan. `__main__` is scanned on every use; the others need the originals.
_SKIPPED_MODULES = "__main__", __name__, dates.__name__, "datetime", "_datetime"


def _aliases(namespace: dict[str, Any]) -> Iterator[tuple[dict[str, Any], str, Any]]:
    """Yield (namespace, name, replacement) for each name to patch, including `from` imports."""
    for name, value in list(namespace.items()):
        if id(value) in _REPLACEMENTS_BY_ID:
            yield namespace, name, _REPLACEMENTS_BY_ID[id(value)]


@functools.lru_cache(maxsize=1)
def _aliases_in_modules(module_count: int) -> list[tuple[dict[str, Any], str, Any]]:
    """Find the names to patch in all loaded modules. `module_count` only invalidates the cache."""
    # Compare by identity, because a moved module can also be loaded under its old import path.
    skipped = {id(sys.modules.get(name)) for name in _SKIPPED_MODULES}
    modules = [module for module in list(sys.modules.values()) if id(module) not in skipped]
    return [alias for module in modules for alias in _aliases(getattr(module, "__dict__", {}))]


@contextlib.contextmanager
def virtual_environment(*functions: Any) -> Iterator[None]:
    """Replace time and randomness for workers while the block runs.

    Args:
        functions: the worker functions; names that their modules imported are replaced as well.
    """
    namespaces = [vars(sys.modules["__main__"])]
    namespaces += [getattr(function, "__globals__", {}) for function in functions]
    with _patch_lock, contextlib.ExitStack() as undo, _interruptible(), _in_utc():
        aliases = [alias for namespace in namespaces for alias in _aliases(namespace)]
        for namespace, name, dispatch in _aliases_in_modules(len(sys.modules)) + aliases:
            undo.callback(namespace.__setitem__, name, namespace[name])
            namespace[name] = dispatch
        for owner, name, _, dispatch in _DISPATCHERS:
            if isinstance(owner, type):
                undo.callback(setattr, owner, name, getattr(owner, name))
                setattr(owner, name, dispatch)
        yield


@contextlib.contextmanager
def _in_utc() -> Iterator[None]:
    """Set the time zone to UTC, so that naive datetimes mean the same on every machine."""
    previous_zone = os.environ.get("TZ")
    if previous_zone == "UTC":
        yield
        return
    os.environ["TZ"] = "UTC"
    _tzset()
    try:
        yield
    finally:
        os.environ.pop("TZ")
        if previous_zone is not None:
            os.environ["TZ"] = previous_zone
        _tzset()


def _tzset() -> None:
    """Make the C library read TZ again."""
    if sys.platform == "win32":  # Its C library has the function, but Python does not export it.
        ctypes.cdll.ucrtbase._tzset()
    elif hasattr(time, "tzset"):  # A build for WebAssembly may lack it.
        time.tzset()


@contextlib.contextmanager
def _interruptible() -> Iterator[None]:
    """Ctrl-C while a worker runs stops the run, even if the worker catches the exception."""
    previous_handler = signal.getsignal(signal.SIGINT)
    if not callable(previous_handler) or threading.current_thread() is not threading.main_thread():
        yield
        return

    def interrupt(number: int, frame: Any) -> None:
        process = current_process()
        if process is not None:
            process.interrupted = True
        previous_handler(number, frame)

    signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous_handler)
