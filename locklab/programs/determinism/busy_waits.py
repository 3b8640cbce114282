"""Notice a program that waits for its clock to change by reading it in a loop.

PHP's uniqid() does that, and would never return on a clock that stands still. libfaketime opens the
clock's file for every reading, so inotify can count the readings. The test is a count and not a
duration, so that a slow program is not mistaken for one that waits.
"""

import contextlib
import ctypes
import functools
import os
import select
import struct
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

#: This many readings without a command or a sleep count as a busy wait.
_READINGS = 1_000
_POLL_INTERVAL_S, _IDLE_INTERVAL_MS = 0.005, 100  # while a clock is being read, and otherwise
#: inotify merges equal events that follow each other, so a second kind must separate the opens.
_IN_OPEN, _IN_CLOSE_NOWRITE = 0x20, 0x10
_EVENT = struct.Struct("iIII")  # struct inotify_event; no name follows if a file is watched
_QUEUE_BYTES = 16_384 * _EVENT.size


class BusyWaits:
    """Watches clock files. A thread does that, because spare processes start unattended.

    Attributes:
        lock: held while a callback runs.
    """

    def __init__(self) -> None:
        self._libc = ctypes.CDLL(None)
        self._fd = self._libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        if self._fd < 0:
            raise OSError("no inotify instance is left; raise fs.inotify.max_user_instances")
        self.lock = threading.Lock()
        self._callbacks: dict[int, Callable[[], None]] = {}
        self._readings = Counter[int]()
        self._is_running = False

    def watch(self, file: Path, on_busy_wait: Callable[[], None]) -> int:
        """Start counting the readings of a file, and return the watch descriptor."""
        mask = _IN_OPEN | _IN_CLOSE_NOWRITE
        with self.lock:
            watch: int = self._libc.inotify_add_watch(self._fd, bytes(file), mask)
            if watch < 0:
                raise OSError("no inotify watch is left; raise fs.inotify.max_user_watches")
            self._callbacks[watch] = on_busy_wait
            if not self._is_running:
                threading.Thread(target=self._run, daemon=True).start()
                self._is_running = True
        return watch

    def unwatch(self, watch: int) -> None:
        with self.lock:
            del self._callbacks[watch], self._readings[watch]
            self._libc.inotify_rm_watch(self._fd, watch)

    def restart_count(self, watch: int) -> None:
        """Forget the readings so far, including those that are still queued. Hold `lock`."""
        self._readings.update(self._new_readings())
        del self._readings[watch]

    def _run(self) -> None:
        events = select.poll()
        events.register(self._fd, select.POLLIN)
        while self._is_needed():
            events.poll(_IDLE_INTERVAL_MS)
            time.sleep(_POLL_INTERVAL_S)
            with self.lock:
                self._readings.update(self._new_readings())
                for watch, on_busy_wait in self._callbacks.items():
                    if self._readings[watch] >= _READINGS:
                        self.restart_count(watch)
                        on_busy_wait()

    def _is_needed(self) -> bool:
        with self.lock:
            self._is_running = bool(self._callbacks)
            return self._is_running

    def _new_readings(self) -> Iterator[int]:
        with contextlib.suppress(BlockingIOError):
            for watch, mask, _, _ in _EVENT.iter_unpack(os.read(self._fd, _QUEUE_BYTES)):
                if mask == _IN_OPEN and watch in self._callbacks:
                    yield watch


@functools.cache
def for_process(pid: int) -> BusyWaits:
    """Return the watcher that all clocks share. A forked checker needs one of its own."""
    return BusyWaits()
