"""Correct the deadline of sem_timedwait(3), which libfaketime scales in the wrong direction.

It divides the timeout by the clock's slowdown instead of multiplying, and counts from the start of
the program, so a wait of 30 s ends after 3 ms. conda's builds of Python use that function for every
timed wait, so `future.result(timeout=30)` would raise at once.

The sandbox stops such a wait at its futex call. We work out the timeout that the program asked for,
and write its virtual deadline instead, moved so far ahead that only the checker can end the wait.

Known gap: a wait of over 14 hours can end early, and so can any wait in a program other than
Python, or on a system without /dev/shm.
"""

import itertools
import math
import re
import struct
import time
from pathlib import Path

from locklab.programs.determinism import clock

_TIMESPEC = struct.Struct("qq")
_POSTPONED_S = 2**40
#: A later deadline is a condition variable's, which libfaketime has scaled correctly.
_HORIZON_NS = 5 * 10**9
_PRECISION_MS = 0.02  # of a timeout that was divided by the slowdown, and cut to nanoseconds
_SHARED_MEMORY = re.compile(r"^(\w+)-.*/faketime_shm_", re.MULTILINE)
_SHARED_BYTES = 128
_UNIX_TIMES_S = range(10**9, 10**10)


def corrected_timespec(thread: int, address: int, virtual: clock.Clock) -> bytes | None:
    """Return what must replace a futex call's deadline on CLOCK_REALTIME, if anything."""
    seconds, nanoseconds = _TIMESPEC.unpack(clock.read_memory(thread, address, _TIMESPEC.size))
    deadline_ns = seconds * 10**9 + nanoseconds
    is_python = clock.executable_name(thread).startswith("python")
    if not is_python or deadline_ns > time.time_ns() + _HORIZON_NS:
        return None
    if (start_ns := _start_ns(thread)) is None:
        return None
    timeout_ms = math.ceil((deadline_ns - start_ns) * clock.SLOWDOWN / 1e6 - _PRECISION_MS)
    if timeout_ms <= 0:
        return None
    seconds, ms = divmod(virtual.now_ms + timeout_ms, 1_000)
    return _TIMESPEC.pack(_POSTPONED_S + seconds, ms * 10**6)


def virtual_deadline_ms(timespec_ms: float) -> float | None:
    """Decode what `corrected_timespec` has returned. Any other deadline gives None."""
    postponements, deadline_ms = divmod(timespec_ms, _POSTPONED_S * 1_000)
    return deadline_ms if postponements == 1 else None


def _start_ns(thread: int) -> int | None:
    """Read the real time from which libfaketime counts.

    It is the first Unix time in the library's shared memory, whose layout varies between versions.
    """
    if not (mapping := _SHARED_MEMORY.search(Path(f"/proc/{thread}/maps").read_text("latin-1"))):
        return None
    words = memoryview(clock.read_memory(thread, int(mapping[1], 16), _SHARED_BYTES)).cast("q")
    for seconds, nanoseconds in itertools.pairwise(words):
        if seconds in _UNIX_TIMES_S:
            return seconds * 10**9 + nanoseconds
    return None
