"""A process is observed correctly, however long the checker is delayed while it looks."""

import contextlib
import ctypes
import math
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from locklab import explore, process, replay
from locklab.engine.model.errors import NotModelled
from locklab.programs.determinism import clock, ptrace, semaphores
from tests.locklab.programs import python_program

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
    with subprocess.Popen(command, stdout=subprocess.PIPE) as child:
        try:
            child.stdout.readline()
            yield child
        finally:
            child.kill()


def wait_until(condition):
    while not (result := condition()):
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
    read_duration = clock.timespec_ms
    with started(SLEEPER) as child:
        assert current_sleep(child).ms == 100

        def read_late(pid, address):
            finish_first_sleep(child)
            return read_duration(pid, address)

        monkeypatch.setattr(clock, "timespec_ms", read_late)
        assert clock.current_wait(child.pid) is None


def test_a_process_that_is_being_woken_no_longer_sleeps(monkeypatch):
    read = clock.read_proc

    def read_while_waking(name):
        return read(name).replace(") S ", ") R ").replace("S (sleeping)", "R (running)")

    with started(SLEEPER) as child:
        current_sleep(child)
        monkeypatch.setattr(clock, "read_proc", read_while_waking)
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


def test_a_wait_is_ended_by_the_checker_itself(tmp_path, monkeypatch):
    """Yama lets only an ancestor trace a forked worker, so a tool such as strace is refused."""
    (tmp_path / "strace").symlink_to("/bin/false")
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    code = "if os.fork(): os.wait()\nelse: time.sleep(60); incr()"
    worker = process(python_program.command("import os, time\n" + code))
    assert replay(worker, "A t A", workers="A").steps[-1].reply == "2"


@pytest.mark.parametrize("look", [clock.current_wait, clock.is_busy])
@pytest.mark.parametrize(
    ("name", "seconds", "is_skipped"),
    [("node", 1280, True), ("node", 2000, False), ("php", 10, False)],
)
def test_only_a_short_sleep_of_node_is_skipped(tmp_path, look, name, seconds, is_skipped):
    program = shutil.copy(shutil.which("sleep"), tmp_path / name)
    with subprocess.Popen([program, str(seconds)]) as child:
        try:
            wait_until(lambda: clock.stat_fields(child.pid)[0] == "S")
            look(child.pid)
            if is_skipped:
                assert child.wait(10) == 0
            else:
                assert current_sleep(child).ms == seconds / 10
        finally:
            child.kill()


def test_a_process_that_cannot_be_traced_is_reported():
    with started(SLEEPER) as child:
        wait = current_sleep(child)
        ptrace._ptrace(ptrace.PTRACE_SEIZE, child.pid)  # a process can have only one tracer
        with pytest.raises(NotModelled, match=r"not permitted\). Detach any debugger"):
            clock.end_wait(wait)


@pytest.mark.parametrize("listed", [clock._KERNEL_LISTS_CHILDREN, False])
def test_an_orphan_is_no_child_but_stays_in_the_session(listed, monkeypatch):
    monkeypatch.setattr(clock, "_KERNEL_LISTS_CHILDREN", listed)
    command = ["sh", "-c", "(sleep 60 & echo $!); sleep 60 & echo $!; wait"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True) as shell:
        try:
            orphan, child = int(shell.stdout.readline()), int(shell.stdout.readline())
            assert clock.find_child(shell.pid) == child
            assert set(clock.session_members(shell.pid)) == {shell.pid, orphan, child}
        finally:
            os.killpg(shell.pid, signal.SIGKILL)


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


def stored_values(code):
    """Run a program that stores values with `store`, and return them."""
    stored = set()
    prelude = """
import time
def store(value):
    redis.sendall(b"*3\\r\\n$3\\r\\nSET\\r\\n$1\\r\\nv\\r\\n$12\\r\\n%12d\\r\\n" % value)
    redis.recv(100)
def compute():
    sum(range(500_000))
"""
    worker = process(python_program.command(prelude + code))
    explore(worker, check=lambda lab: stored.add(int(lab.redis.get("v"))), workers="A", pauses=0)
    return stored


@pytest.mark.parametrize(
    ("work", "elapsed_ns"),
    [
        ("compute()", 0),
        ("compute(); incr(); compute()", 1_000),
        ("time.sleep(0.1)", 100_001_000),
        ("import threading; threading.Event().wait(0.1)", 100_001_000),
        ("import threading; (t := threading.Timer(2, incr)).start(); t.join()", 2_000_002_000),
        ("while time.time_ns() == start: pass", 1_000),  # as in PHP's uniqid()
    ],
)
def test_a_measured_duration_does_not_depend_on_real_time(work, elapsed_ns):
    code = f"start = time.time_ns()\n{work}\nstore(time.time_ns() - start)"
    assert stored_values(code) == {elapsed_ns}


def test_a_wait_for_another_thread_does_not_time_out_at_once():
    code = """
from concurrent.futures import ThreadPoolExecutor, wait
store(len(wait([ThreadPoolExecutor().submit(lambda: [compute() for _ in range(9)])], 30).done))
"""
    assert stored_values(code) == {1}


def test_a_timed_wait_leaves_time_alone_while_another_thread_waits_for_input():
    code = """
import threading
(reader, writer), done = os.pipe(), threading.Event()
threading.Thread(target=lambda: (os.read(reader, 1), done.set())).start()
if not os.fork(): [compute() for _ in range(30)], os.write(writer, b"x"), os._exit(0)
store(done.wait(30)), os.wait()
"""
    assert stored_values(code) == {1}


def test_a_timed_wait_for_a_thread_that_sleeps_is_refused():
    code = """
from concurrent.futures import ThreadPoolExecutor
ThreadPoolExecutor().submit(time.sleep, 5).result(timeout=1)
"""
    with pytest.raises(NotModelled, match="sleeps in two threads"):
        replay(process(python_program.command(f"import time{code}")), "A", workers="A")


def test_a_wait_for_a_semaphore_with_no_time_left_ends_at_once():
    code = """
import ctypes
semaphore, now = (ctypes.c_long * 4)(), (ctypes.c_long * 2)(*divmod(time.time_ns(), 10**9))
store(ctypes.CDLL(None).sem_timedwait(semaphore, now))
"""
    assert stored_values(code) == {-1}


@pytest.mark.parametrize(
    ("program", "after_start_ns", "deadline_ms"),
    [
        ("python3.15", 3_000_001, 30_100),
        ("python3.15", 2_999_999, 30_100),
        ("python3.15", 10 * 10**9, None),  # a condition variable's wait of 1 ms
        ("node", 3_000_000, None),
    ],
)
def test_only_a_semaphores_deadline_is_corrected(monkeypatch, program, after_start_ns, deadline_ms):
    start_ns = time.time_ns()
    monkeypatch.setattr(semaphores, "_start_ns", lambda _: start_ns)
    monkeypatch.setattr(clock, "executable_name", lambda _: program)
    timespec = (ctypes.c_long * 2)(*divmod(start_ns + after_start_ns, 10**9))
    address, virtual = ctypes.addressof(timespec), SimpleNamespace(now_ms=100)
    if corrected := semaphores.corrected_timespec(os.getpid(), address, virtual):
        ctypes.memmove(timespec, corrected, len(corrected))
    assert semaphores.virtual_deadline_ms(clock.timespec_ms(os.getpid(), address)) == deadline_ms


def test_an_absolute_sleep_keeps_its_length_in_an_old_process(tmp_path):
    virtual = clock.Clock(tmp_path / "clock", "A")
    virtual._created_at -= 300
    observed = clock.Wait(1, None, 70, is_absolute=True)  # 300 s of the 1,000 s have passed
    assert math.ceil(virtual.as_requested(observed).ms) == 100
    virtual.close()
