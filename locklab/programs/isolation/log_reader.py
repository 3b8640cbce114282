"""Find out what one run appends to files that all runs share, such as a log.

Writes are too frequent to intercept, but only one run is awake at a time. So whatever a file gains
during a step belongs to the run that takes the step, provided that it has opened the file. A run
that is suspended is held at such an `open` until its turn comes.

Known gap: anything beyond the first megabyte that one step writes to a log is ignored.
"""

import contextlib
import mmap
import os
import threading

_MAX_BYTES_PER_STEP = 1_000_000


class LogReader:
    """The files that one run has opened for appending."""

    def __init__(self) -> None:
        self._offsets: dict[str, int] = {}
        self._is_awake = threading.Event()

    def add(self, path: str) -> None:
        """Follow a file that the run is about to open. This blocks while the run is suspended."""
        self._is_awake.wait()
        self._offsets.setdefault(path, _size(path))

    def wake(self) -> None:
        """Begin a step, and skip what other runs have appended in the meantime."""
        self._offsets.update({path: _size(path) for path in tuple(self._offsets)})
        self._is_awake.set()

    def suspend(self) -> dict[str, str]:
        """End a step, and return the text that each file has gained."""
        self._is_awake.clear()
        return {path: _read(path, offset) for path, offset in tuple(self._offsets.items())}


def _size(path: str) -> int:
    with contextlib.suppress(OSError):
        return os.path.getsize(path)
    return 0


def _read(path: str, offset: int) -> str:
    """Read through a mapping of a writable file, which `ReadWatch` does not take for a read."""
    with (
        contextlib.suppress(OSError, ValueError),  # the file is gone or empty
        open(path, "r+b") as file,
        mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content,
    ):
        return content[offset : offset + _MAX_BYTES_PER_STEP].decode("utf-8", "backslashreplace")
    return ""
