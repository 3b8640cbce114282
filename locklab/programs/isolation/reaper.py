"""Kill a program's processes when the checker exits, even if the checker gets SIGKILL.

A shell in a separate session waits for end-of-file on a pipe that only the checker holds open.
It then runs this file as a script, which therefore imports only the standard library.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path


@contextlib.contextmanager
def run_folder() -> Iterator[Path]:
    """Create a temporary folder for runs. Neither it nor their processes outlive the block."""
    with tempfile.TemporaryDirectory(prefix="locklab-", ignore_cleanup_errors=True) as folder:
        script = [sys.executable, "-I", "-S", __file__, folder]
        with subprocess.Popen(
            ["/bin/sh", "-c", 'read line; exec "$@"', "locklab-reaper", *script],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        ) as watchdog:
            try:
                yield Path(folder)
            finally:
                _kill_all(Path(folder))
                watchdog.kill()


def pid_file(folder: Path, pid: int) -> Path:
    """Return the file that registers a run's process group for as long as it exists."""
    return folder / f"{pid}.pid"


def _kill_all(folder: Path) -> None:
    leaders = {int(file.stem) for file in folder.glob("*.pid")}
    # Stop the processes first, so that none can fork or lose its parent during the scan.
    stopped: set[int] = set()
    while new_pids := set(_descendants(folder, leaders | stopped)) - stopped:
        for pid in new_pids:
            _signal(pid, signal.SIGSTOP)
        stopped |= new_pids
    for leader in leaders:
        _signal(-leader, signal.SIGKILL)
    for pid in stopped:
        _signal(pid, signal.SIGKILL)
    for pid in leaders | stopped:  # libfaketime removes these files only on a normal exit
        for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
            with contextlib.suppress(OSError):
                Path("/dev/shm", name).unlink()


def _descendants(folder: Path, known: set[int]) -> Iterator[int]:
    """On Linux, find the runs' processes by parent, session or inherited environment."""
    marker = os.fsencode(f"REDIS_SOCKET={folder}/")
    for pid in filter(str.isdigit, os.listdir("/proc") if sys.platform == "linux" else ()):
        with contextlib.suppress(OSError, ValueError):  # it has exited, or is another user's
            _, parent, _, session, *_ = _read(pid, "stat").rpartition(b")")[2].split()
            if {int(parent), int(session)} & known or marker in _read(pid, "environ"):
                yield int(pid)


def _read(pid: str, name: str) -> bytes:
    with open(f"/proc/{pid}/{name}", "rb", buffering=0) as file:
        return file.read()


def _signal(pid: int, number: int) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.kill(pid, number)


if __name__ == "__main__":
    _kill_all(Path(sys.argv[1]))
    shutil.rmtree(sys.argv[1], ignore_errors=True)
