"""The files that a check has created. Its programs may change them, and it removes them at its end.

Otherwise the next check, such as the replay that a report suggests, would take them for the user's.

A name proves nothing, because an editor or another check can replace a file at any time. So a file
is identified by its inode and its birth time. The sandbox sees a call before it executes, and
therefore first expects a path, and then records the file as soon as it has appeared.

For example, a setup command copies `.env.example` to `.env`, and the check removes the copy. But it
stays if the user saves it in the meantime, because it then has another inode or a later change.

Known gap: a file is still removed if the user edits it in place, and a program changes it again.
"""

import contextlib
import ctypes
import os
import platform
import stat
import struct
import sys
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

AT_FDCWD, AT_SYMLINK_NOFOLLOW, STATX_BTIME = -100, 0x100, 0x800
SYS_STATX = {"x86_64": 332, "aarch64": 291}.get(platform.machine(), -1)
_LIBC = ctypes.CDLL(None) if sys.platform == "linux" else None
_STATX = struct.Struct("80xqI164x")  # stx_btime in struct statx
PRIVATE_PREFIX = "locklab-private-"
#: If a path has not appeared after this long, the call that should have created it has failed.
_CREATION_TIMEOUT_S = 5


class _File(NamedTuple):
    """The identity of a file. The inode is not enough, because ext4 reuses one at once."""

    device: int
    inode: int
    born: tuple[int, ...]


class OwnFiles:
    """One record for the setup and all workers. Each run's sandbox calls it from its own thread."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._depth = 0
        self._expected: dict[str, float] = {}  # with the time until which each may appear
        self._created: defaultdict[str, set[_File]] = defaultdict(set)
        self._removable: set[str] = set()
        self._versions: dict[_File, tuple[int, int]] = {}
        self._folder: tempfile.TemporaryDirectory[str] | None = None

    @contextlib.contextmanager
    def removed_afterwards(self) -> Iterator[None]:
        """Enclose a check. Blocks can be nested, and the outermost one removes the files."""
        self._depth += 1
        try:
            yield
        finally:
            self._depth -= 1
            if not self._depth:
                self._remove_all()

    def private_folder(self) -> str:
        """Return a folder that is empty at first, and lasts until the end of the check."""
        with self._lock:
            self._folder = self._folder or tempfile.TemporaryDirectory(
                prefix=PRIVATE_PREFIX, ignore_cleanup_errors=True
            )
            return os.path.realpath(self._folder.name)

    def expect(self, path: str, *, keep: bool) -> None:
        """Call this just before a missing path is created. With `keep`, it is never removed."""
        with self._lock:
            self._expected[path] = time.monotonic() + _CREATION_TIMEOUT_S
            if not keep:
                self._removable.add(path)

    def settle(self) -> bool:
        """Record the expected files that have appeared. Return whether others are still missing."""
        with self._lock:
            for path, deadline in list(self._expected.items()):
                if time.monotonic() > deadline:
                    del self._expected[path]
                elif file := _identify(path):
                    self._created[path].add(file)
                    del self._expected[path]
            return bool(self._expected)

    def owns(self, path: str) -> bool:
        """Return whether the file that is now at this path was created by the check."""
        with self._lock:
            self.settle()
            return path in self._created and _identify(path) in self._created[path]

    def children(self, folder: str) -> list[str]:
        """Return the paths in a folder at which the check has created something."""
        with self._lock:
            return [path for path in self._created if os.path.dirname(path) == folder]

    def add_name(self, old: str, new: str, *, keep: bool) -> None:
        """Call this just before a file is renamed or linked. A user's file remains the user's."""
        with self._lock:
            if self.owns(old):
                self._created[new] |= self._created[old]
                if not keep:
                    self._removable.add(new)

    def accept_changes(self, paths: Iterable[str]) -> None:
        """Call this when a program has stopped writing. A later change is somebody else's."""
        with self._lock:
            self.settle()
            for path in paths:
                with contextlib.suppress(OSError):
                    if self.owns(path) and (file := _identify(path)):
                        self._versions[file] = _version(os.lstat(path))

    def _remove_all(self) -> None:
        with self._lock:
            for path in sorted(self._removable, reverse=True):  # a folder follows its contents
                with contextlib.suppress(OSError):
                    self._remove(path)
            for record in self._expected, self._created, self._removable, self._versions:
                record.clear()
            if self._folder is not None:
                self._folder.cleanup()
                self._folder = None

    def _remove(self, path: str) -> None:
        folder, file, status = os.path.dirname(path), _identify(path), os.lstat(path)
        if file is None or not self.owns(path) or os.path.realpath(folder) != folder:
            return
        if stat.S_ISDIR(status.st_mode):
            os.rmdir(path)  # fails unless it is empty
        elif not stat.S_ISREG(status.st_mode) or self._versions.get(file) == _version(status):
            os.unlink(path)


def _identify(path: str) -> _File | None:
    """Return None if nothing is there. The birth time is 0 if the file system records none."""
    try:
        status = os.lstat(path)
    except OSError:
        return None
    buffer = ctypes.create_string_buffer(_STATX.size)
    if _LIBC is not None:
        name = os.fsencode(path)
        _LIBC.syscall(SYS_STATX, AT_FDCWD, name, AT_SYMLINK_NOFOLLOW, STATX_BTIME, buffer)
    return _File(status.st_dev, status.st_ino, _STATX.unpack(buffer.raw))


def _version(status: os.stat_result) -> tuple[int, int]:
    return status.st_mtime_ns, status.st_size


OWN_FILES = OwnFiles()
