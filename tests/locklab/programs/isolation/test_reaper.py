"""No worker outlives the checker."""

import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.locklab.programs.python_program import command

#: The worker and its descendants share one connection to the test. It closes when the last of
#: them exits, and they all exit when the test closes it.
WORKER = """
import subprocess
test = socket.create_connection({address})
child = [sys.executable, "-I", "-S", "-c", "input()"]
subprocess.Popen(child, stdin=test)
if sys.platform == "linux":
    subprocess.Popen(child, stdin=test, start_new_session=True, env=dict())
    daemon = [*child[:-1], "import os; os.fork() or input()"]
    subprocess.run(daemon, stdin=test, start_new_session=True)
test.sendall(os.fsencode(os.environ["REDIS_SOCKET"]))
test.recv(1)
"""
CHECKER = """
import math, signal, sys
from locklab import process, replay
from locklab.programs import controller
controller.COMMAND_TIMEOUT_S = math.inf
signal.signal(signal.SIGHUP, signal.SIG_DFL)
worker = process(sys.argv[2:], real_time=True, allow_connect=[sys.argv[1]], unprotected=True)
replay(worker, "A", workers="A")
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["SIGKILL", "SIGHUP"])
def test_a_killed_checker_leaves_no_processes_or_files(name):
    with socket.create_server(("127.0.0.1", 0)) as server:
        host, port = server.getsockname()
        arguments = [f"{host}:{port}", *command(WORKER.format(address=(host, port)))]
        server.settimeout(60)  # The checker may fail before its worker connects.
        with (
            subprocess.Popen(
                [sys.executable, "-c", CHECKER, *arguments], process_group=0
            ) as checker,
            server.accept()[0] as connection,
        ):
            folder = Path(os.fsdecode(connection.recv(1000))).parent
            assert folder.name.startswith("locklab-") and folder.exists()
            os.killpg(checker.pid, signal.Signals[name])
            assert connection.recv(1) == b""
    while folder.exists():
        time.sleep(0.01)
