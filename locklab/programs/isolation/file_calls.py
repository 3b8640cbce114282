"""Decode the system calls that change files or attach System V IPC objects."""

import os

from locklab.engine.isolation.changes import (
    GROUP_AND_OTHERS,
    Change,
    Operation,
    opening,
    takes_effect,
)
from locklab.engine.isolation.exempt_files import may_be_log
from locklab.programs.isolation.seccomp import AT_FDCWD, Notification
from locklab.programs.php.php_settings import CACHE_NAME

IPC_PRIVATE = 0
IPC_OBJECTS = {"shmget": "shared memory", "semget": "semaphore", "msgget": "message queue"}


def ipc_object(call: Notification) -> str:
    """Name the object of a call in `IPC_OBJECTS`, or return "" if it is private."""
    key = call.args[0] & 0xFFFFFFFF
    return "" if key == IPC_PRIVATE else f"System V {IPC_OBJECTS[call.syscall]} {key:#x}"


def fifo(call: Notification) -> str:
    """Return the path of the FIFO that `mknod` or `mknodat` creates."""
    return call.path(*_as_at_call(call)[1][:2])


def changes(call: Notification) -> list[Change]:
    """Return the changes to regular files and directories."""
    return [change for change in _decode(call) if takes_effect(change)]


def _decode(call: Notification) -> list[Change]:
    name, args = _as_at_call(call)
    if name == "ftruncate":  # Any other file was judged when it was opened.
        path = os.readlink(call.fd_path)
        return [Change(Operation.WRITE, path)] if may_be_log(path) else []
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
        return [Change(operation, path, not args[2] & GROUP_AND_OTHERS, is_exclusive=True)]
    if name != "openat":
        return opening(path, os.O_WRONLY, 0)
    return opening(path, *args[2:4])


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
