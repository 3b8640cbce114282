"""Detect reads of a few files with inotify(7), at no cost to the reads of all other files."""

import contextlib
import os
import struct

from locklab.programs.determinism.clock import LIBC

IN_ACCESS, IN_CLOSE_NOWRITE, IN_ONESHOT = 0x1, 0x10, 0x80000000
_INOTIFY_EVENT = struct.Struct("iIII")  # an event on a watched file has no name


class ReadWatch:
    """Records which of the watched files any process has read."""

    def __init__(self) -> None:
        self._fd = -1
        self._paths: dict[int, str] = {}
        self._read: set[str] = set()

    def add(self, path: str, *, writer_can_read: bool) -> None:
        """Watch a file, if it exists. A file that cannot be watched counts as read.

        Where possible, a read counts only once the file is closed, which excludes `tail -f`.
        """
        if LIBC is None or path in self._read or not os.path.isfile(path):
            return
        if self._fd < 0:
            self._fd = LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        event = IN_ACCESS if writer_can_read else IN_CLOSE_NOWRITE
        watch = LIBC.inotify_add_watch(self._fd, os.fsencode(path), event | IN_ONESHOT)
        if watch < 0:
            self._read.add(path)
        else:
            self._paths[watch] = path

    def was_read(self, path: str) -> bool:
        self._collect()
        return path in self._read

    def close(self) -> None:
        """Stop watching, but keep the results."""
        self._collect()
        if self._fd >= 0:
            os.close(self._fd)
        self._fd = -1

    def _collect(self) -> None:
        with contextlib.suppress(BlockingIOError):
            while self._fd >= 0:
                for watch, mask, *_ in _INOTIFY_EVENT.iter_unpack(os.read(self._fd, 4096)):
                    if mask & (IN_ACCESS | IN_CLOSE_NOWRITE):
                        self._read.add(self._paths[watch])
