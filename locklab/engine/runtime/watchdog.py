"""Interrupts worker code that never reaches its next command, such as `while True: pass`.

One background thread serves all searches. It periodically checks how long each guarded block has
been running, and raises an exception in the block's thread through the CPython API. That takes
effect only while the thread executes Python bytecode. A platform without threads does the checking
itself; see `without_thread`.
"""

import contextlib
import ctypes
import functools
import threading
import time
from collections.abc import Callable, Iterator

from locklab.engine.model.errors import WorkerStuckInPython

_POLL_INTERVAL_S = 0.25
_cpu_s = time.process_time  # wall-clock time would give false alarms on a busy or suspended host
_real_sleep = time.sleep
_real_ident = functools.partial(threading.get_ident)  # `virtual_time` would replace a plain alias
_deadlines: dict[int, float] = {}  # OS thread ID -> the CPU time at which to interrupt it
_thread: threading.Thread | None = None
_needs_thread = True


class _Interrupt(BaseException):
    """Raised inside the stuck worker. `limit` converts it to an error with an explanation."""


def guard(worker: str, limit_s: float) -> contextlib.AbstractContextManager[None]:
    """Apply `limit` to the code that a worker runs between two commands."""
    return limit(
        limit_s,
        f"Worker {worker} ran for {limit_s:g} s without sending a command or sleeping. "
        "If it has a busy-wait loop, call me.sleep(seconds) in that loop.",
    )


@contextlib.contextmanager
def limit(limit_s: float, message: str) -> Iterator[None]:
    """Raise `WorkerStuckInPython` if the block takes more than `limit_s` seconds of CPU time."""
    _ensure_started()
    ident = _real_ident()
    outer = _deadlines.get(ident)
    _deadlines[ident] = _cpu_s() + limit_s
    try:
        yield
    except _Interrupt:
        raise WorkerStuckInPython(message) from None
    finally:
        _deadlines.pop(ident, None)
        if outer is not None:
            _deadlines[ident] = outer


@contextlib.contextmanager
def paused() -> Iterator[None]:
    """Do not count the block towards an enclosing `limit`."""
    ident, start = _real_ident(), _cpu_s()
    deadline = _deadlines.pop(ident, None)
    try:
        yield
    finally:
        if deadline is not None:
            _deadlines[ident] = deadline + _cpu_s() - start


def without_thread(cpu_s: Callable[[], float]) -> Callable[[], None]:
    """Enforce the limits with this clock, and without a background thread.

    Returns:
        A function that raises an exception if a limit has passed. The platform must call it
        periodically from the running code, for example in a signal handler.
    """
    global _cpu_s, _needs_thread
    _cpu_s, _needs_thread = cpu_s, False
    return _raise_if_overdue


def _raise_if_overdue() -> None:
    if any(_cpu_s() > deadline for deadline in _deadlines.values()):
        raise _Interrupt


def _ensure_started() -> None:
    global _thread
    if _needs_thread and (_thread is None or not _thread.is_alive()):
        _thread = threading.Thread(target=_watch, name="locklab watchdog", daemon=True)
        _thread.start()


def _watch() -> None:
    while True:
        _real_sleep(_POLL_INTERVAL_S)
        now = _cpu_s()
        for ident, deadline in list(_deadlines.items()):
            if now > deadline and _deadlines.get(ident) == deadline:
                _interrupt(ident)


def _interrupt(ident: int) -> None:
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(ident), ctypes.py_object(_Interrupt))
