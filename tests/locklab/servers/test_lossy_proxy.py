"""redis-py's silent retries when a proxy drops a reply.

These tests verify the client behaviour that notebook 07 shows.
"""

import pytest
import redis

from lockcourse.locks import Acquired, TokenAwareAcquire
from locklab import LabkitError
from tests.locklab.servers.lossy_proxy import drop_reply


def lock(client):
    return client.lock("lock", timeout=600, blocking=False)


def takes(client):
    return lock(client).acquire()


def releases(client):
    mine = lock(client)
    assert mine.acquire()
    try:
        mine.release()
    except redis.exceptions.LockNotOwnedError:
        return "not owned"


def knows_its_token(client):
    return isinstance(TokenAwareAcquire(client, "lock", ttl_ms=600_000).acquire(), Acquired)


@pytest.fixture(autouse=True)
def empty(server):
    with server.client() as client:
        client.flushall()


@pytest.mark.parametrize(
    ("call", "command", "replies", "answers"),
    [
        (takes, "SET", False, ["OK", "(nil)"]),
        (releases, "EVALSHA", "not owned", ["1", "0"]),
        (lambda client: client.incr("visits"), "INCRBY", 2, ["1", "2"]),
    ],
)
def test_a_client_retries_automatically(server, call, command, replies, answers):
    with drop_reply(server, command) as line, redis.Redis(port=line.port) as client:
        assert call(client) == replies
        assert line.answers == answers


def test_a_retry_with_get_recognizes_its_own_lock(server):
    with drop_reply(server, "SET") as line, redis.Redis(port=line.port) as client:
        assert knows_its_token(client)
        assert len(line.answers) == 2


def test_a_client_created_from_a_url_does_not_retry(server):
    """Only `Redis(...)` enables retries by default, and only if it is not given a pool."""
    with drop_reply(server, "SET") as line, redis.Redis.from_url(line.url) as client:
        with pytest.raises(redis.ConnectionError):
            takes(client)
        assert client.exists("lock")
        assert line.answers == ["OK"]


def test_an_unmatched_command_is_reported_with_those_that_were_sent(server):
    with (
        pytest.raises(LabkitError, match="No reply to INCR was dropped: .* sent .*INCRBY"),
        drop_reply(server, "INCR") as line,
        redis.Redis(port=line.port) as client,
    ):
        client.incr("visits")
