"""A private database server exits with Python, even if Python is killed."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.locklab.servers.test_launcher import KILL, ROOT, alive, python_running, wait_until

START = """
from locklab.stores.{}.server import {} as started
server = started()
wait_for_signal(server.process.pid, server.log)
"""


@pytest.mark.server
@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix")
@pytest.mark.parametrize(
    "number",
    [signal.SIGINT, KILL],  # Ctrl-C, and a signal that Python cannot handle
)
@pytest.mark.parametrize(
    "which",
    [
        pytest.param(("mysql", "mariadb_server"), marks=pytest.mark.needs("mariadb")),
        pytest.param(("postgresql", "database_server"), marks=pytest.mark.needs("postgresql")),
    ],
)
def test_the_server_exits_with_python(which, number):
    with python_running(START.format(*which)) as process:
        pid, log = process.stdout.readline().split()
        assert alive(int(pid)) and Path(log).exists()
        process.send_signal(number)
        process.communicate()
    wait_until(lambda: not alive(int(pid)) and not Path(log).parent.exists())


KILLED_EARLY = """
import os, signal
from locklab.stores.{} import server
def kill(*arguments):
    print(*arguments, sep="\\n", flush=True)
    os.kill(os.getpid(), signal.SIGKILL)
{}
"""


@pytest.mark.server
@pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix")
@pytest.mark.parametrize(
    "which",
    [
        pytest.param(
            (
                "mysql",
                "server.launcher.launch = lambda _, socket: kill(socket.parent)\n"
                "server.start_private_server(server.installation.find('MariaDB'))",
            ),
            marks=pytest.mark.needs("mariadb"),
        ),
        pytest.param(
            ("postgresql", "server.unprivileged_user = kill; server._start_private_server()"),
            marks=pytest.mark.needs("postgresql"),
        ),
    ],
    ids=lambda which: which[0],
)
def test_the_folder_is_removed_if_python_is_killed_before_the_server_starts(which):
    command = [sys.executable, "-c", KILLED_EARLY.format(*which)]
    killed = subprocess.run(command, cwd=ROOT, text=True, capture_output=True)
    folder = Path(killed.stdout.strip())
    assert folder.name.startswith("labkit-"), killed.stderr
    wait_until(lambda: not folder.exists())


KILLED_WHILE_DELETING = """
import os, shutil, signal
from locklab.stores.server_process import temporary_folder
shutil.rmtree = lambda *_, **__: os.kill(os.getpid(), signal.SIGKILL)
with temporary_folder() as folder:
    print(folder, flush=True)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix")
def test_the_folder_is_removed_if_python_is_killed_while_deleting_it():
    command = [sys.executable, "-c", KILLED_WHILE_DELETING]
    killed = subprocess.run(command, cwd=ROOT, text=True, capture_output=True)
    assert killed.returncode == -KILL, killed.stderr
    wait_until(lambda: not Path(killed.stdout.strip()).exists())
