"""Read a Redis server's configuration for the lock-store check.

This may be a production server, so only read-only commands are sent and no message includes a
password. INFO is required; the other commands may be forbidden.
"""

import contextlib
import re
from collections.abc import Iterator
from typing import Any

import redis

from locklab.servers.lock_store import failures
from locklab.servers.lock_store.findings import LockStore, ServerConfig, assess
from locklab.servers.lock_store.urls import NotChecked, Target, parse_target
from locklab.servers.server import CLIENT_OPTIONS
from locklab.stores.server_process import TIMEOUT_S

#: Requested individually, because CONFIG GET * would also return passwords.
SETTINGS = (
    "maxmemory-policy",
    "maxmemory",
    "appendonly",
    "appendfsync",
    "no-appendfsync-on-rewrite",
    "save",
    "min-replicas-to-write",
)
RELEASE_COMMANDS = ("DELEX", "DELIFEQ")


def check_lock_store(url: str) -> LockStore:
    """Check whether a server's configuration is suitable for locks, without changing anything.

    Args:
        url: such as "redis://user:password@localhost:6379/0", "rediss://..." or "unix:///path".
            The forms of Laravel, Symfony and Predis also work.

    Raises:
        NotChecked: if the URL is invalid, the server is unreachable or is a Sentinel, or INFO is
            not permitted.
    """
    target = parse_target(url)
    # A pool would sometimes reject a new TLS 1.3 connection, because it mistakes the server's
    # session tickets for an unread reply.
    connection = target.connection_class(
        **{"socket_timeout": TIMEOUT_S, "socket_connect_timeout": TIMEOUT_S, **target.options},
        **CLIENT_OPTIONS,
        protocol=2,
        decode_responses=True,
        encoding_errors="replace",
    )
    try:
        return assess(_read_config(connection, target))
    finally:
        connection.disconnect()


def _read_config(connection: redis.Connection, target: Target) -> ServerConfig:
    with _explaining(target, failures.while_connecting):
        connection.connect()
    with _explaining(target, failures.while_logging_in):
        _log_in(connection, target.logins)
    with _explaining(target, failures.while_reading):
        text = _call(connection, "INFO")
        if not isinstance(text, str):
            raise redis.InvalidResponse
    info = _parse_info(text)
    if "sentinel" in (info.get("redis_mode"), info.get("server_mode")):
        raise _not_checked(target, failures.is_a_sentinel(info))
    settings: dict[str, str | None] = dict.fromkeys(SETTINGS)
    release_commands = None
    # Some proxies close the connection on a forbidden command. The rest is then unknown.
    with contextlib.suppress(redis.RedisError):
        for name in SETTINGS:
            settings[name] = _setting(connection, name)
        release_commands = _release_commands(connection)
    sections = frozenset(re.findall(r"(?m)^# *(\w+)", text.lower()))
    return ServerConfig(target.address, info, settings, release_commands, sections)


@contextlib.contextmanager
def _explaining(target: Target, explain: failures.Explain) -> Iterator[None]:
    try:
        yield
    except (redis.RedisError, OSError, ValueError) as error:
        raise _not_checked(target, explain(error, target)) from None


def _not_checked(target: Target, reason: str) -> NotChecked:
    return NotChecked(f"The server at {target.address} could not be checked: {reason}.")


def _call(connection: redis.Connection, *command: str) -> Any:
    connection.send_command(*command)
    return connection.read_response()


def _log_in(connection: redis.Connection, logins: tuple[tuple[str, ...], ...]) -> None:
    """Try each login until one is accepted. Raise the error of the last one."""
    for login in logins[:-1]:
        with contextlib.suppress(redis.AuthenticationError, redis.ResponseError):
            _call(connection, "AUTH", *login)
            return
    if logins:
        _call(connection, "AUTH", *logins[-1])


def _parse_info(text: str) -> dict[str, Any]:
    """Return INFO's fields as strings. A value such as "keys=3,expires=1" becomes a dict."""
    return {
        name: dict(re.findall(r"([^,=]+)=([^,]*)", value)) if "=" in value else value
        for name, value in re.findall(r"(?m)^(\w+):([^\r\n]*)", text)
    }


def _setting(connection: redis.Connection, name: str) -> str | None:
    """Return a setting, or None if it does not exist or CONFIG GET is forbidden."""
    with contextlib.suppress(redis.ResponseError):
        match _call(connection, "CONFIG", "GET", name):
            case [key, str() | int() as value] if key == name:
                return str(value)
    return None


def _release_commands(connection: redis.Connection) -> tuple[str, ...]:
    """Return the supported compare-and-delete commands."""
    listed = str(_call(connection, "COMMAND", "INFO", *RELEASE_COMMANDS)).lower()
    return tuple(name for name in RELEASE_COMMANDS if name.lower() in listed)
