"""Shared servers, one of each kind.

These tests are skipped on Windows, because they need Redis and POSIX signals.
"""

import os
import sys

import pytest

from locklab.servers import running
from tests.requirements import REDIS_8

NOT_HERE = pytest.mark.skip("comparisons with real servers (there is no Redis for Windows)")
KINDS = [
    pytest.param("valkey", marks=pytest.mark.stack("valkey")),
    pytest.param("redis", marks=[pytest.mark.needs("redis-server"), pytest.mark.stack("redis")]),
]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if "tests/locklab/servers/" in item.path.as_posix():
            item.add_marker("server")
            if sys.platform == "win32":
                item.add_marker(NOT_HERE)


@pytest.fixture(params=KINDS)
def kind(request):
    return request.param


@pytest.fixture(scope="session", params=KINDS)
def server(request):
    with running(request.param) as one:
        yield one


@pytest.fixture
def redis_8(monkeypatch):
    monkeypatch.setenv("PATH", str(REDIS_8), prepend=os.pathsep)
    with running("redis") as server:
        yield server


@pytest.fixture
def own_server(kind):
    """A separate server that the test may reconfigure or kill."""
    with running(kind) as one:
        yield one
