"""The commands for a hand-written lock, on a real Redis. Each test is named after its cause."""

import re
import shlex
from collections.abc import Iterator
from typing import Any

import pytest
import redis

from lockcourse.checklist.review.loading import lock
from locklab.servers import Server
from tests.faulty_proxy import FaultyProxy

CAUSES = lock("by_hand").causes
KEY = "order:42"


@pytest.fixture
def client(redis_server: Server) -> Iterator[redis.Redis]:
    with redis_server.client() as client:
        yield client


def fix(client: redis.Redis, cause: str, token: str = "") -> Any:
    """Send the cause's command, or the first of its listing."""
    code = CAUSES[cause].code.replace(":token", token).replace("lock:report:42", KEY)
    return client.execute_command(*shlex.split(re.sub(r"(?s).*?redis> (.*?)\n.*", r"\1", code)))


def test_all_code_has_a_test() -> None:
    own = [key for key, cause in CAUSES.items() if cause.code and not cause.is_shared]
    assert {f"test_{key}" for key in own} <= globals().keys()


def test_abandoned(client: redis.Redis) -> None:
    assert client.setnx(KEY, "A")
    assert client.ttl(KEY) == -1
    for overwrite in ("SET", "GETSET"):
        client.delete(KEY)
        assert fix(client, "abandoned", "A")
        assert client.ttl(KEY) > 30
        client.execute_command(overwrite, KEY, "B")
        assert client.ttl(KEY) == -1


@pytest.mark.slow
def test_repeated(client: redis.Redis) -> None:
    for token in "AB":
        assert client.set(KEY, token, nx=True)
        client.delete(KEY)
    assert [fix(client, "repeated") for _ in "AB"] == [True, None]
    assert 200 < client.ttl("report:started") <= 300


@pytest.mark.slow
def test_check_first(client: redis.Redis) -> None:
    assert [client.exists(KEY) for _ in "AB"] == [0, 0]
    assert [fix(client, "check_first", token) for token in "AB"] == [True, None]


@pytest.mark.slow
def test_connection(client: redis.Redis) -> None:
    address = client.get_connection_kwargs()
    with (
        FaultyProxy(address.get("path") or (address["host"], address["port"])) as proxy,
        redis.Redis.from_url(f"redis://127.0.0.1:{proxy.port}") as worker,
    ):
        worker.ping()
        proxy.arm("drop", 0)
        with pytest.raises(redis.ConnectionError):
            worker.set(KEY, "A", nx=True)
        assert not worker.set(KEY, "A", nx=True)
        assert fix(worker, "connection") == b"A"
