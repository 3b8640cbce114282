"""A process is observed correctly, however long the checker is delayed while it looks."""

import contextlib
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from locklab.programs.determinism import clock

pytestmark = pytest.mark.needs("virtual-time")

# SIGUSR1 ends the first sleep. The process then reuses the memory that held its duration.
SLEEPER = """
import ctypes, signal
libc = ctypes.CDLL(None)
signal.signal(signal.SIGUSR1, lambda *_: None)
duration = (ctypes.c_long * 2)(1000, 0)
print(flush=True)
libc.nanosleep(duration, None)
duration[:] = 0, 0x7FFF_FFFF_0000
print(flush=True)
libc.sleep(2000)
print(flush=True)
libc.sleep(3000)
"""


@contextlib.contextmanager
def started(code):
    """Run Python code, and wait for its first line of output."""
    command = [sys.executable, "-S", "-c", code]
    with subprocess.Popen(command, stdout=subprocess.PIPE, preexec_fn=clock.allow_ptrace) as child:
        try:
            child.stdout.readline()
            yield child
        finally:
            child.kill()


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not (result := condition()):
        assert time.monotonic() < deadline, "the process did not reach the expected state"
        time.sleep(0.001)
    return result


def current_sleep(child):
    def sleep():
        wait = clock.current_wait(child.pid)
        return wait if wait and wait.kind == clock.SLEEP else None

    return wait_until(sleep)


def finish_first_sleep(child):
    child.send_signal(signal.SIGUSR1)
    child.stdout.readline()


def test_the_duration_of_a_finished_sleep_is_not_read_from_reused_memory(monkeypatch):
    """MariaDB's client library, for example, sleeps for 1 µs while it connects."""
    read_duration = clock._timespec_ms
    with started(SLEEPER) as child:
        assert current_sleep(child).ms == 100

        def read_late(pid, address):
            finish_first_sleep(child)
            return read_duration(pid, address)

        monkeypatch.setattr(clock, "_timespec_ms", read_late)
        assert clock.current_wait(child.pid) is None


def test_ending_a_finished_sleep_does_not_end_the_next_wait():
    with started(SLEEPER) as child:
        first = current_sleep(child)
        finish_first_sleep(child)
        second = current_sleep(child)
        clock.end_wait(first)
        assert current_sleep(child) == second
        clock.end_wait(second)
        child.stdout.readline()
        assert current_sleep(child).ms == 300


def test_a_process_that_waits_for_its_own_busy_thread_is_running():
    code = """
import hashlib, threading
thread = threading.Thread(target=hashlib.pbkdf2_hmac, args=("sha256", b"", b"", 2**30))
thread.start()
print(flush=True)
thread.join()
"""
    with started(code) as child:
        syscall = Path(f"/proc/{child.pid}/syscall")

        def blocked_but_running():
            before = syscall.read_text()
            running = clock.current_wait(child.pid) is None
            return (
                running and before.split()[0] == clock._SYS_FUTEX and syscall.read_text() == before
            )

        wait_until(blocked_but_running)
