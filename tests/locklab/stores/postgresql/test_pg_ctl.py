"""The real PostgreSQL starts and stops as it must for a Windows administrator.

As on Windows, `initdb` and `pg_ctl` give up the caller's privileges, and `postgres` refuses to run
by itself. The first needs root, as in CI.
"""

import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import AbstractContextManager
from pathlib import Path

import pytest

from locklab.stores.postgresql import server
from locklab.stores.server_process import NOBODY
from tests.locklab.servers.test_launcher import alive, python_running, wait_until

pytestmark = [
    pytest.mark.server,
    pytest.mark.needs("postgresql"),
    pytest.mark.skipif(sys.platform == "win32", reason="it simulates Windows with Unix scripts"),
    pytest.mark.slow,
]
PRELUDE = """
import os, pathlib
from tests.project.as_on_windows import install
install("locklab")
from locklab.stores.postgresql import server
server._find_installations = lambda: {"Windows": pathlib.Path(os.environ["PROGRAMS"])}
os.umask(0)  # An ordinary folder is open to the user's unprivileged processes.
"""
START = """
started = server.database_server()
assert started.connect().exec_(b"SHOW deadlock_timeout").get_value(0, 0) == b"1h"
assert server.database_server() is started
data = started.log.with_name("data")
pid = int((data / "postmaster.pid").read_text().split()[0])
print(pid, data, flush=True)
"""


@pytest.fixture(scope="module")
def programs() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="with space ") as name:
        folder, real, drop = Path(name), next(iter(server._find_installations().values())), ""
        if os.geteuid() == 0:
            folder.chmod(0o755)
            real = server._accessible_binaries(real, folder)
            drop = f"setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups"
        scripts = {name: f'exec {drop} "{real / name}" "$@"' for name in ("initdb", "pg_ctl")}
        for program, script in (scripts | {"postgres": "echo not permitted; exit 1"}).items():
            (folder / program).write_text(f"#!/bin/sh\n{script}\n")
            (folder / program).chmod(0o755)
        yield folder


def run(code: str, programs: Path) -> AbstractContextManager[subprocess.Popen[str]]:
    variables = {"PROGRAMS": str(programs), "TMPDIR": str(programs), server.URL: ""}
    return python_running(PRELUDE + code, **variables)


@pytest.mark.parametrize(
    ("ending", "is_killed"),
    [
        pytest.param("", False, id="normal exit"),
        pytest.param("os.kill(os.getpid(), signal.SIGKILL)", True, id="Python is killed"),
        pytest.param("started.process.kill()", False, id="a kernel kills its children"),
        pytest.param("os.kill(pid, signal.SIGKILL); started.process.wait()", False, id="crash"),
    ],
)
def test_the_server_runs_and_is_not_left_behind(
    programs: Path, ending: str, is_killed: bool
) -> None:
    with run(START + ending, programs) as python:
        output, errors = python.communicate()
    assert (python.returncode, errors) == (-signal.SIGKILL if is_killed else 0, "")
    pid, data = output.strip().split(" ", 1)
    assert is_killed or not Path(data).parent.exists()
    wait_until(lambda: not alive(int(pid)) and not Path(data).exists())


def test_a_failed_start_quotes_the_server(programs: Path) -> None:
    with run(f"server._SETTINGS['fsync'] = 'maybe'{START}", programs) as python:
        message = python.communicate()[1].splitlines()[-1]
    assert "did not start: it has stopped (exit code 1)" in message and "fsync" in message
