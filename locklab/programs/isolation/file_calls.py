"""Decode the system calls that change files or attach System V IPC objects."""

from __future__ import annotations

import os
from enum import Enum, auto
from typing import NamedTuple

from locklab.programs.isolation.seccomp import AT_FDCWD, Notification
from locklab.programs.php.php_settings import CACHE_NAME

IPC_PRIVATE = 0
IPC_OBJECTS = {"shmget": "shared memory", "semget": "semaphore", "msgget": "message queue"}
#: The path of a POSIX semaphore begins with this; see sem_overview(7).
SEMAPHORE_PREFIX = "/dev/shm/sem."
_GROUP_AND_OTHERS = 0o077
_EXCLUSIVE = os.O_CREAT | os.O_EXCL


class Operation(Enum):
    WRITE = auto()
    APPEND = auto()
    APPEND_AND_READ = auto()
    MAKE_DIRECTORY = auto()
    REMOVE = auto()
    COLLIDE = auto()  # an exclusive creation that fails because the path exists


APPENDS = {Operation.APPEND, Operation.APPEND_AND_READ}


class Change(NamedTuple):
    """A change that a program is about to make.

    Attributes:
        like_mkstemp: whether it creates the path exclusively and for its owner only.
        renamed_to: the new path of a file that is removed by renaming.
        may_only_read: whether it opens the file for reading too, and keeps its contents.
        source: the file that gets this path by a rename or a hard link.
        is_exclusive: whether it fails if the path exists.
    """

    operation: Operation
    path: str
    like_mkstemp: bool = False
    renamed_to: str = ""
    may_only_read: bool = False
    source: str = ""
    is_exclusive: bool = False

    @property
    def target(self) -> str:
        """The path that changes. Only opening a file follows a symbolic link."""
        is_open = not (self.operation is Operation.REMOVE or self.source or self.is_exclusive)
        return os.path.realpath(self.path) if is_open and os.path.islink(self.path) else self.path


def ipc_object(call: Notification) -> str:
    """Name the object of a call in `IPC_OBJECTS`, or return "" if it is private."""
    key = call.args[0] & 0xFFFFFFFF
    return "" if key == IPC_PRIVATE else f"System V {IPC_OBJECTS[call.syscall]} {key:#x}"


def fifo(call: Notification) -> str:
    """Return the path of the FIFO that `mknod` or `mknodat` creates."""
    return call.path(*_as_at_call(call)[1][:2])


def changes(call: Notification) -> list[Change]:
    """Return the changes to regular files and directories."""
    return [change for change in _decode(call) if _takes_effect(change)]


def _decode(call: Notification) -> list[Change]:
    name, args = _as_at_call(call)
    if name == "symlinkat":
        return [Change(Operation.WRITE, call.path(*args[1:3]), is_exclusive=True)]
    if name == "linkat":
        source, path = call.path(*args[:2]), call.path(*args[2:4])
        return [Change(Operation.WRITE, path, source=source, is_exclusive=True)]
    if CACHE_NAME in call.string(args[1]).split("/"):  # thousands of calls, and resolving is slow
        return []
    path = call.path(*args[:2])
    if name in ("renameat", "renameat2"):
        target = call.path(*args[2:4])
        return [
            Change(Operation.REMOVE, path, renamed_to=target),
            Change(Operation.WRITE, target, source=path),
        ]
    if name == "unlinkat":
        return [Change(Operation.REMOVE, path)]
    if name == "mkdirat":
        operation = Operation.COLLIDE if os.path.lexists(path) else Operation.MAKE_DIRECTORY
        return [Change(operation, path, not args[2] & _GROUP_AND_OTHERS, is_exclusive=True)]
    if name != "openat":
        return _open(path, os.O_WRONLY, 0)
    is_exclusive = args[2] & _EXCLUSIVE == _EXCLUSIVE
    return [change._replace(is_exclusive=is_exclusive) for change in _open(path, *args[2:4])]


def _open(path: str, flags: int, mode: int) -> list[Change]:
    if path.startswith(SEMAPHORE_PREFIX):  # even if it is missing, since another run may create it
        return [Change(Operation.WRITE, path)]
    if not (os.path.isfile(path) if os.path.exists(path) else flags & os.O_CREAT):
        return []
    if flags & os.O_APPEND and not flags & os.O_TRUNC:
        return [Change(Operation.APPEND_AND_READ if flags & os.O_RDWR else Operation.APPEND, path)]
    like_mkstemp = bool(flags & os.O_EXCL) and not mode & _GROUP_AND_OTHERS
    if flags & os.O_EXCL and not like_mkstemp and os.path.exists(path):  # mkstemp would retry
        return [Change(Operation.COLLIDE, path), Change(Operation.WRITE, path)]
    may_only_read = not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
    return [Change(Operation.WRITE, path, like_mkstemp, may_only_read=may_only_read)]


def _as_at_call(call: Notification) -> tuple[str, list[int]]:
    """Convert a call to the form in which a directory descriptor precedes each path."""
    first, second, *_ = call.args
    match call.syscall:
        case "open" | "mkdir" | "mknod" | "unlink" | "truncate" | "utime" | "utimes":
            return f"{call.syscall}at", [AT_FDCWD, *call.args]
        case "creat":
            return "openat", [AT_FDCWD, first, os.O_CREAT | os.O_WRONLY, second]
        case "rmdir":
            return "unlinkat", [AT_FDCWD, first]
        case "rename" | "link":
            return f"{call.syscall}at", [AT_FDCWD, first, AT_FDCWD, second]
        case "symlink":
            return "symlinkat", [first, AT_FDCWD, second]
    return call.syscall, call.args


def _takes_effect(change: Change) -> bool:
    path = change.path
    if path.startswith(("/dev/", "/proc/", "/sys/")) and not path.startswith("/dev/shm/"):
        return False
    if os.path.lexists(path):
        return True
    return change.operation is not Operation.REMOVE and os.access(os.path.dirname(path), os.W_OK)
