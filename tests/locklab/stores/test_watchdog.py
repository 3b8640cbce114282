"""A dummy server can neither outlive Python nor fill the disk."""

import contextlib
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from locklab.stores import log_copier
from locklab.stores.postgresql import server as postgresql
from locklab.stores.server_process import RunningServer, reap_server, spawn_server
from tests.locklab.servers.test_launcher import alive, python_running, wait_until

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix")

#: Hangs instead of stopping, and creates the file $0 if its folder is removed while it runs.
STUBBORN = """
trap '' HUP INT TERM QUIT
echo ready
while [ -e log ]; do sleep 0.01; done
: > "$0"
exec sleep 60
"""
OWNER = """
from locklab.stores import server_process
server_process.STOP_TIMEOUT_S = 1
with server_process.temporary_folder() as folder:
    server = server_process.spawn_server({command!r}, folder, stop_signal={stop_signal})
    wait_for_signal(server.pid, folder)
"""


@contextlib.contextmanager
def orphaned_afterwards(witness: Path, stop_signal: int) -> Iterator[int]:
    """Yield a stubborn server's ID. Then kill its owner, and wait for the watchdog to clean up."""
    code = OWNER.format(command=["sh", "-c", STUBBORN, str(witness)], stop_signal=int(stop_signal))
    with python_running(code) as owner:
        number, name = owner.stdout.readline().split()
        pid, folder = int(number), Path(name)
        try:
            wait_until(lambda: "ready" in (folder / "log").read_text())
            yield pid
            owner.kill()
            wait_until(lambda: not folder.exists())
            wait_until(lambda: witness.exists() or not alive(pid))
            assert not witness.exists()
        finally:
            if alive(pid):
                os.kill(pid, signal.SIGKILL)


@posix_only
@pytest.mark.parametrize("name", ["SIGHUP", "SIGINT", "SIGTERM"])
def test_the_watchdog_survives_a_signal_to_the_group(tmp_path: Path, name: str) -> None:
    with orphaned_afterwards(tmp_path / "witness", signal.SIGKILL) as pid:
        os.killpg(pid, signal.Signals[name])


@posix_only
@pytest.mark.slow
def test_a_hanging_server_is_killed_before_its_folder_is_removed(tmp_path: Path) -> None:
    with orphaned_afterwards(tmp_path / "witness", signal.SIGQUIT):
        pass


@posix_only
@pytest.mark.parametrize("name", ["SIGHUP", "SIGINT", "SIGTERM"])
def test_the_server_does_not_inherit_ignored_signals(tmp_path: Path, name: str) -> None:
    number = signal.Signals[name]
    previous = signal.signal(number, signal.SIG_DFL)  # The tests may run under nohup.
    try:
        process = spawn_server(["sh", "-c", f"kill -{number.value} $$"], tmp_path)
    finally:
        signal.signal(number, previous)
    reap_server(process)
    assert process.returncode == -number


@posix_only
def test_a_normal_exit_kills_a_hanging_postgresql(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(postgresql, "STOP_TIMEOUT_S", 0)
    process = spawn_server(["sh", "-c", "trap '' QUIT; echo ready; exec sleep 5"], tmp_path)
    wait_until(lambda: "ready" in (tmp_path / "log").read_text())
    postgresql._stop(process)
    assert process.returncode == -signal.SIGKILL


def state_after(code: str, folder: Path) -> str:
    process = spawn_server([sys.executable, "-I", "-S", "-c", code], folder)
    try:
        process.wait(60)
        return RunningServer("dummy", "", "", process=process, log=folder / "log").state("")
    finally:
        process.kill()
        reap_server(process)


def test_a_long_log_is_capped_and_keeps_its_end(tmp_path: Path) -> None:
    code = "for _ in range(25_000): print('x' * 999, flush=True)\nraise SystemExit('last words')"
    state = state_after(code, tmp_path)
    assert "exit code 1" in state and state.endswith("last words.")
    assert (tmp_path / "log").stat().st_size <= log_copier.MAX_BYTES


def test_an_error_waits_for_a_slow_copier(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    slow = tmp_path / "slow.py"
    slow.write_text(f"import time; time.sleep(0.2)\n{Path(log_copier.__file__).read_text()}")
    monkeypatch.setattr(log_copier, "__file__", str(slow))
    assert state_after("print('last words')", tmp_path).endswith("last words.")
