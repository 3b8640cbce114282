"""Check the claims in docs/facts.toml about Python packages against the installed versions."""

import inspect

import psycopg
import redis
from pymysql.constants import ER
from redis.exceptions import LockError, LockNotOwnedError
from redis.lock import Lock
from tornado import websocket


def test_redis_py_defaults_to_a_5_second_timeout_with_retries():
    client = redis.Redis()
    assert client.connection_pool.connection_kwargs["socket_timeout"] == 5
    assert client.get_retry().get_retries() > 0


def test_redis_py_lock_defaults_and_exceptions():
    assert inspect.signature(Lock).parameters["sleep"].default == 0.1
    assert inspect.signature(Lock.extend).parameters["replace_ttl"].default is False
    assert issubclass(LockNotOwnedError, LockError)


def test_jupyter_websocket_messages_are_limited_to_10_mb():
    limit = inspect.signature(websocket.WebSocketClientConnection).parameters["max_message_size"]
    assert limit.default == 10 * 1024 * 1024


def test_redis_py_does_not_retry_when_created_from_a_url_or_pool():
    made = (
        redis.Redis(),
        redis.Redis.from_url("redis://localhost"),
        redis.Redis(connection_pool=redis.ConnectionPool()),
    )
    connections = [client.connection_pool.make_connection() for client in made]
    assert [one.retry.get_retries() for one in connections] == [10, 0, 0]
    assert [one.socket_timeout for one in connections] == [5, 5, 5]


def test_database_error_codes():
    named = {
        "40001": "SerializationFailure",
        "40P01": "DeadlockDetected",
        "23505": "UniqueViolation",
        "55P03": "LockNotAvailable",
    }
    assert {code: psycopg.errors.lookup(code).__name__ for code in named} == named
    numbers = (ER.CHECKREAD, ER.LOCK_DEADLOCK, ER.DUP_ENTRY, ER.LOCK_WAIT_TIMEOUT)
    assert numbers == (1020, 1213, 1062, 1205)


def test_redis_py_by_default_repeats_a_command_that_timed_out():
    outcomes = iter([redis.TimeoutError(), None])

    def send():
        if error := next(outcomes):
            raise error
        return "sent again"

    assert redis.Redis().get_retry().call_with_retry(send, lambda error: None) == "sent again"
