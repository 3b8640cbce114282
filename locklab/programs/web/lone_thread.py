"""Inspect a server that has one thread and no descendants, by reading four open files in /proc.

`threads.blocked_threads` gives the same answer, but opens about twenty files, and must look at
every process of the machine if any of them has forked.

A descendant can arise only through a child. A live or unreaped child is listed in `children`, and
the kernel adds the page faults of a reaped one to `cminflt`. Only a process that has the kernel
discard its children hides them, so one that ignores SIGCHLD does not count as alone.

Known gap: the flag SA_NOCLDWAIT does that too, and /proc does not show it.
"""

import contextlib
import os
import re
import signal
import struct
from collections.abc import Callable

from locklab.programs.determinism import clock
from locklab.programs.web.threads import Thread, thread_in

_FILES = "status", "syscall", "children", "stat"
_STATUS = re.compile(
    rb"(?s)\nState:\t(.).*?\nThreads:\t(\d+).*?\nSigIgn:\t(\w+).*\nvoluntary_ctxt_switches:\t(\d+)"
)
_CMINFLT = 8  # its position after the program's name in proc_pid_stat(5)
_READ_BYTES = 65_536


class NotAlone(Exception):
    """The process has ended, has another thread, or has had a child."""


class LoneThread:
    """The only thread of a process. Create it with `of`."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._fds: dict[str, int] = {}
        self._child_faults = b""

    @classmethod
    def of(cls, pid: int) -> LoneThread | None:
        """Return the thread of a process that leads a session, or None unless it is alone there."""
        thread = cls(pid)
        with contextlib.suppress(OSError, NotAlone):
            for name in _FILES:
                thread._fds[name] = os.open(f"/proc/{pid}/task/{pid}/{name}", os.O_RDONLY)
            thread._child_faults = thread._read_child_faults()  # A wrapper script may have forked.
            thread._switches()
            if clock.session_members(pid) == [pid]:
                return thread
        thread.close()
        return None

    def blocked(self, may_wake: Callable[[], bool]) -> list[Thread] | None:
        """See `blocked_threads`.

        Raises:
            NotAlone: if only that function can tell.
        """
        try:
            if (switches := self._switches()) is None:
                return None
            if self._read("children") or self._read_child_faults() != self._child_faults:
                raise NotAlone
            line = self._read("syscall").decode()
            wait = clock.decode_wait(self._pid, line, switches)
            thread = thread_in(self._pid, self._pid, line, wait)
            if thread is None or may_wake() or self._switches() != switches:
                return None
        except ProcessLookupError:
            raise NotAlone from None
        except OSError, ValueError, struct.error:  # the call has just returned
            return None
        return [thread]

    def _switches(self) -> int | None:
        """Return how often the thread has blocked, or None if it is not blocked now."""
        match = _STATUS.search(self._read("status"))
        if match is None:
            raise NotAlone
        state, threads, ignored_signals, switches = match.groups()
        if state == b"Z" or threads != b"1" or int(ignored_signals, 16) >> signal.SIGCHLD - 1 & 1:
            raise NotAlone
        return None if state in b"RD" else int(switches)

    def _read_child_faults(self) -> bytes:
        return self._read("stat").rpartition(b")")[2].split()[_CMINFLT]

    def _read(self, name: str) -> bytes:
        return os.pread(self._fds[name], _READ_BYTES, 0)

    def close(self) -> None:
        while self._fds:
            os.close(self._fds.popitem()[1])
