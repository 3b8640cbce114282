"""Read a Redis server's configuration for the lock-store check.

This may be a production server, so only read-only commands are sent and no message includes a
password. INFO is required; the other commands may be forbidden.
"""

from __future__ import annotations

import contextlib
import re
from typing import Any

import redis
from redis.connection import parse_url

from locklab.engine.model.errors import LabkitError
from locklab.servers.lock_store.findings import LockStore, ServerConfig, assess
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


class NotChecked(LabkitError):
    """The server's configuration could not be read."""


def check_lock_store(url: str) -> LockStore:
    """Check whether a server's configuration is suitable for locks, without changing anything.

    Args:
        url: such as "redis://user:password@localhost:6379/0", "rediss://..." or "unix:///path".

    Raises:
        NotChecked: if the URL is invalid, the server is unreachable, or INFO is not permitted.
    """
    address = _display_address(url)
    settings = {**CLIENT_OPTIONS, "socket_timeout": TIMEOUT_S, "socket_connect_timeout": TIMEOUT_S}
    client = redis.Redis.from_url(url, **{**settings, "protocol": 2, "decode_responses": True})
    with contextlib.closing(client):
        return assess(_read_config(client, address))


def _display_address(url: str) -> str:
    """Return the server's address without credentials.

    An unescaped /, ? or # in a password makes the parser treat part of the password as the host or
    port. The error for a malformed URL therefore quotes none of it.
    """
    try:
        parts = parse_url(url)
        malformed = "path" not in parts and re.search("://[^/?#]*[/?#].*@", url) is not None
    except (ValueError, AttributeError, TypeError):
        malformed = True
    if malformed:
        raise NotChecked(
            "This is not a valid Redis URL. Use redis://localhost:6379 or, with a password, "
            "redis://:password@localhost:6379/0 (rediss:// for TLS). Percent-encode the password: "
            "write @ as %40, / as %2F, # as %23, ? as %3F and % as %25."
        ) from None
    if "path" in parts:
        return str(parts["path"])
    return f"{parts.get('host', 'localhost')}:{parts.get('port', 6379)}"


def _read_config(client: redis.Redis, address: str) -> ServerConfig:
    try:
        info: dict[str, Any] = client.info()
    except redis.AuthenticationError:
        reason = "the user name or password is missing or wrong"
    except redis.exceptions.NoPermissionError:
        reason = (
            "this user may not run INFO. An administrator can allow it: "
            "ACL SETUSER name +info +config|get +command|info"
        )
    except redis.exceptions.BusyLoadingError:
        reason = "it is still loading its data. Try again shortly"
    except (redis.ConnectionError, redis.TimeoutError, redis.InvalidResponse, OSError) as error:
        reason = f"no Redis server responded ({_error_text(error)})"
    except redis.RedisError as error:
        reason = f"INFO returned an error ({_error_text(error)})"
    else:
        return ServerConfig(
            address,
            info,
            {name: _setting(client, name) for name in SETTINGS},
            _release_commands(client),
        )
    raise NotChecked(f"The server at {address} could not be checked: {reason}.")


def _error_text(error: Exception) -> str:
    return str(error).rstrip(".") or type(error).__name__


def _setting(client: redis.Redis, name: str) -> str | None:
    """Return a setting, or None if it does not exist or CONFIG GET is forbidden."""
    try:
        reply: dict[str, str] = client.config_get(name)  # type: ignore[assignment]
    except redis.ResponseError:
        return None
    return reply.get(name)


def _release_commands(client: redis.Redis) -> tuple[str, ...] | None:
    """Return the supported compare-and-delete commands, or None if COMMAND INFO fails."""
    try:
        reply: Any = client.execute_command("COMMAND INFO", *RELEASE_COMMANDS)
    except redis.ResponseError:
        return None
    listed = str(reply).lower()
    return tuple(name for name in RELEASE_COMMANDS if name.lower() in listed)
