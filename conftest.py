"""Setup shared by the tests and by nbval."""

import os
import signal
import socket
import time
from collections.abc import Iterator

import pytest

pytest_plugins = [
    "tests.tiers",
    "tests.stacks",
    "tests.timings",
    "tests.on_mysql",
    "tests.php_stacks",
    "tests.upstream_bugs",
    "tests.windows",
]


def pytest_configure(config: pytest.Config) -> None:
    # A shell ignores SIGINT in background jobs, but some tests send it to simulate Ctrl-C.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    if config.getoption("nbval", default=False):
        # Cells that need PHP or MariaDB show their recordings, so the outputs are the same on
        # every machine. tests/notebooks/test_execution.py compares the recordings with live runs.
        os.environ["LABKIT_RECORDINGS"] = "show"
        # Build the font cache now. Otherwise matplotlib logs a message into a cell's output.
        import matplotlib.font_manager  # noqa: F401


@pytest.fixture
def slow_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let each CPU second count as 20 seconds of a search's time, whatever the machine's load."""
    monkeypatch.setattr(
        "locklab.engine.runtime.time_limit._clock", lambda: 20 * time.process_time()
    )


@pytest.fixture
def closed_port() -> Iterator[int]:
    """Reserve a port on 127.0.0.1 without listening on it, so that connections are refused."""
    with socket.create_server(("127.0.0.1", 0)) as peer, socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        reserved.connect(peer.getsockname())  # On macOS, a port that is only bound never answers.
        yield reserved.getsockname()[1]
