"""Describe a change that a worker or a setup command is about to make to a file."""

import os
from enum import Enum, auto
from typing import NamedTuple

#: The path of a POSIX semaphore begins with this; see sem_overview(7).
SEMAPHORE_PREFIX = "/dev/shm/sem."
GROUP_AND_OTHERS = 0o077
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


def opening(path: str, flags: int, mode: int) -> list[Change]:
    """Return the changes that `os.open` makes with these arguments."""
    is_exclusive = flags & _EXCLUSIVE == _EXCLUSIVE
    return [change._replace(is_exclusive=is_exclusive) for change in _open(path, flags, mode)]


def _open(path: str, flags: int, mode: int) -> list[Change]:
    if path.startswith(SEMAPHORE_PREFIX):  # even if it is missing, since another run may create it
        return [Change(Operation.WRITE, path)]
    if not (os.path.isfile(path) if os.path.exists(path) else flags & os.O_CREAT):
        return []
    if flags & os.O_APPEND and not flags & os.O_TRUNC:
        return [Change(Operation.APPEND_AND_READ if flags & os.O_RDWR else Operation.APPEND, path)]
    like_mkstemp = bool(flags & os.O_EXCL) and not mode & GROUP_AND_OTHERS
    if flags & os.O_EXCL and not like_mkstemp and os.path.exists(path):  # mkstemp would retry
        return [Change(Operation.COLLIDE, path), Change(Operation.WRITE, path)]
    may_only_read = not flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
    return [Change(Operation.WRITE, path, like_mkstemp, may_only_read=may_only_read)]


def takes_effect(change: Change) -> bool:
    """Whether the call can succeed, and its path is not a device or the like."""
    path = change.path
    if path.startswith(("/dev/", "/proc/", "/sys/")) and not path.startswith("/dev/shm/"):
        return False
    if os.path.lexists(path):
        return True
    return change.operation is not Operation.REMOVE and os.access(os.path.dirname(path), os.W_OK)
