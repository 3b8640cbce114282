"""Replacements for `threading` that put a worker's threads under the scheduler's control.

Only locks, thread lifecycle and thread identity are replaced. Event, Condition, Semaphore, Barrier,
Timer and Queue are written in Python on top of locks, so they work unchanged. `virtual_time`
installs the replacements and passes the calling worker's process as their first argument.
"""

import threading
from typing import Any

from greenlet import getcurrent

from locklab.engine.redis import private_apis
from locklab.engine.runtime.patching import fake_of
from locklab.engine.runtime.process import Process


@fake_of()
class Lock:
    """Replaces `threading.Lock`. A blocked `acquire` suspends only the simulated thread."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._locked = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        seconds = None if timeout < 0 else timeout
        if self._locked and not (blocking and self._process.wait(self._is_unlocked, seconds)):
            return False
        self._locked = True
        return True

    def release(self) -> None:
        if not self._locked:
            raise RuntimeError("release unlocked lock")
        self._locked = False

    def _is_unlocked(self) -> bool:
        return not self._locked

    def locked(self) -> bool:
        return self._locked

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: Any) -> None:
        self.release()


def ident(process: Process) -> int:
    """Replace `threading.get_ident`: return the thread's number within its worker."""
    return getattr(getcurrent(), "number", 1)


def current(process: Process) -> threading.Thread:
    """Replace `threading.current_thread`."""
    return getattr(getcurrent(), "python_thread", None) or threading.main_thread()


def start(process: Process, thread: threading.Thread) -> None:
    """Replace `Thread.start`. The new thread first runs when the calling thread is suspended."""
    if private_apis.was_started(thread):
        raise RuntimeError("threads can only be started once")
    private_apis.mark_started(thread, ident=len(process.threads) + 1)
    process.start_thread(thread)


def is_alive(process: Process, thread: threading.Thread) -> bool:
    """Replace `Thread.is_alive`. The main thread always counts as alive."""
    if thread is threading.main_thread():
        return True
    return private_apis.was_started(thread) and not process.thread_of(thread).has_ended


def join(process: Process, thread: threading.Thread, timeout: float | None = None) -> None:
    """Replace `Thread.join`, with the timeout in virtual time."""
    if not private_apis.was_started(thread):
        raise RuntimeError("cannot join thread before it is started")
    joined = process.thread_of(thread)
    if joined is getcurrent():
        raise RuntimeError("cannot join current thread")
    if not joined.has_ended:
        process.wait(lambda: joined.has_ended, timeout)
