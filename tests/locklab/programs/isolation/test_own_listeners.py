"""A run's own listeners are private. All other listeners here are started by the tests."""

import socket

import pytest

from locklab import process, replay
from locklab.engine.model.errors import NotModelled
from tests.locklab.programs.isolation.test_sandbox import (
    HOLDS,
    connect,
    count_connections,
    needs_seccomp,
)
from tests.locklab.programs.python_program import command, search

pytestmark = needs_seccomp
LISTEN = "server = socket.create_server(('127.0.0.1', 0))\n"
CONNECT = "socket.create_connection(server.getsockname())\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "code",
    [
        pytest.param(LISTEN + CONNECT, id="same-process"),
        pytest.param(f"{LISTEN}if os.fork(): os.wait(); sys.exit()\n{CONNECT}", id="parent"),
        pytest.param(
            "pipe, end = os.pipe()\n"
            "if not os.fork():\n"
            f"    redis.close(); {LISTEN}"
            "    os.write(end, b'%d' % server.getsockname()[1]); server.accept(); os._exit(0)\n"
            "socket.create_connection(('127.0.0.1', int(os.read(pipe, 5)))); os.wait()",
            id="child",
        ),
        pytest.param(
            "server = socket.socket(socket.AF_UNIX); server.bind(''); server.listen()\n"
            "for _ in 1, 2:\n"
            "    client = socket.socket(socket.AF_UNIX); client.connect(server.getsockname())\n"
            "    accepted = server.accept()",
            id="unix",
        ),
    ],
)
def test_a_listener_of_the_same_run_is_private(code):
    assert search(code).verdict == HOLDS


def test_another_listener_is_still_blocked():
    with socket.create_server(("127.0.0.1", 0)) as other:
        host, port = other.getsockname()
        assert f"{host}:{port}" in search(LISTEN + CONNECT + connect(host, port)).undecided
        assert count_connections(other) == 0


def test_a_port_that_another_process_shares_is_not_private():
    with socket.create_server(("127.0.0.1", 0), reuse_port=True) as other:
        host, port = address = other.getsockname()
        code = f"server = socket.create_server({address}, reuse_port=True)\n{CONNECT}"
        assert f"{host}:{port}" in search(code).undecided


def test_the_listener_of_another_worker_is_not_private(tmp_path):
    """Worker A listens while it is suspended at a command, and worker B connects to it."""
    name = f"\0{tmp_path}"
    code = f"""
own = socket.socket(socket.AF_UNIX); own.bind(''); own.listen()
shared = socket.socket(socket.AF_UNIX)
try:
    shared.bind({name!r}); shared.listen()
except OSError:
    shared.connect({name!r})
incr()
"""
    worker = process(command(code), real_time=True)
    with pytest.raises(NotModelled, match="blocked the connection"):
        replay(worker, "A B A B")
    assert worker.elsewhere == {f"@{tmp_path}"}
