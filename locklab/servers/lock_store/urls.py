"""Parse the Redis URLs that Laravel, Symfony, Predis and redis-py accept.

Only the address, the credentials and the TLS options matter, because the check covers the whole
server. Other options, including the database number, are ignored. No message quotes a URL.
"""

import inspect
import os
import re
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl, unquote, urlencode, urlsplit

import redis
from redis.connection import parse_url

from locklab.engine.model.errors import LabkitError

DEFAULT_PORT = 6379
TLS_SCHEMES = ("rediss", "valkeys", "tls")
SCHEMES = ("redis", "valkey", "tcp", "unix", *TLS_SCHEMES)
#: Maps PHP's SSL context options to redis-py's.
PHP_TLS_OPTIONS = {
    "cafile": "ssl_ca_certs",
    "capath": "ssl_ca_path",
    "local_cert": "ssl_certfile",
    "local_pk": "ssl_keyfile",
    "passphrase": "ssl_password",
}
_PHP_FALSE = ("", "0", "false", "off", "no")
_TIMEOUTS = ("socket_timeout", "socket_connect_timeout")

_INVALID = (
    "This is not a valid Redis URL. Use redis://localhost:6379 or, with a password, "
    "redis://:password@localhost:6379/0 (rediss:// or tls:// for TLS). Percent-encode the "
    "password: write @ as %40, / as %2F, # as %23, ? as %3F and % as %25."
)


class NotChecked(LabkitError):
    """The server's configuration could not be read."""


@dataclass(frozen=True)
class Target:
    """A server and how to connect to it.

    Attributes:
        address: the host and port or the socket path, which is safe to display.
        options: the arguments of `connection_class`.
        logins: the arguments of AUTH, for each way to read the URL's credentials.
    """

    address: str
    connection_class: type[Any]
    options: dict[str, Any] = field(repr=False)
    logins: tuple[tuple[str, ...], ...] = field(repr=False)

    @property
    def uses_tls(self) -> bool:
        return self.connection_class is redis.SSLConnection


def parse_target(url: str) -> Target:
    """Return the server that a URL names.

    Raises:
        NotChecked: if the URL is invalid or does not name exactly one data server.
    """
    try:
        return _parse(url.strip())
    except ValueError, AttributeError, TypeError:  # their messages may quote the password
        raise NotChecked(_INVALID) from None


def _parse(url: str) -> Target:
    match = re.fullmatch(r"(\w+):(//)?([^/?#]*)([^?#]*)(?:\?([^#]*))?(#.*)?", url)
    if not match or match[1].lower() not in SCHEMES:
        raise ValueError("unknown scheme")
    scheme, authority, path = match[1].lower(), match[3], match[4]
    # An unescaped /, ? or # in a password would turn part of the password into the address.
    if "@" in url[match.end(3) :] and (authority or scheme != "unix"):
        raise ValueError("ambiguous credentials")
    userinfo, _, host = authority.rpartition("@")
    if host and not match[2]:  # "redis:6379" is a host called redis, without a scheme
        raise ValueError("no scheme")
    pairs = parse_qsl(match[5] or "", keep_blank_values=True)
    query = dict(pairs)
    if query.keys() & {"redis_sentinel", "sentinel_master"}:
        raise NotChecked(
            "This URL names Sentinels, which store no locks. Run the check on the primary. To "
            "find its address, send a Sentinel this command: SENTINEL get-master-addr-by-name NAME"
        )
    server = _only_server(scheme, host, path, query)
    logins = _logins(userinfo, pairs)
    options = _timeouts(query)
    if isinstance(server, str):
        return Target(server, redis.UnixDomainSocketConnection, {**options, "path": server}, logins)
    options["host"], options["port"] = server
    if scheme in TLS_SCHEMES or query.get("scheme") in TLS_SCHEMES:
        return Target(_display(server), redis.SSLConnection, options | _tls_options(query), logins)
    return Target(_display(server), redis.Connection, options, logins)


#: A socket path, or a host and a port.
Endpoint = str | tuple[str, int]


def _only_server(scheme: str, host: str, path: str, query: dict[str, str]) -> Endpoint:
    """Return the server from the URL's authority, its path, or Symfony's `host[...]` options."""
    servers = [
        _socket(name[5:-1].removesuffix(":")) if name[5:6] == "/" else _tcp(name[5:-1], {})
        for name in query
        if re.fullmatch(r"host\[.+\]", name)
    ]
    if scheme == "unix":
        servers.insert(0, _socket(unquote(path)))
    elif not host and (socket_path := re.sub(r"/\d*$", "", path)):  # Symfony: /redis.sock/DB
        servers.insert(0, _socket(unquote(socket_path)))
    elif host or not servers:
        servers.insert(0, _tcp(host, query))
    if len(servers := list(dict.fromkeys(servers))) > 1:
        raise NotChecked(
            f"This URL names {len(servers)} servers, but the check reads one at a time. "
            f"Run it on each of them: {', '.join(map(_display, servers))}."
        )
    return servers[0]


def _socket(path: str) -> str:
    if not path or re.search(r"\0|[&;,]\w+=", path):  # a misplaced option could be a password
        raise ValueError("invalid socket path")
    return path


def _tcp(host_and_port: str, query: dict[str, str]) -> tuple[str, int]:
    parts = urlsplit(f"//{host_and_port}")
    host = unquote(parts.hostname or "") or query.get("host") or "localhost"
    port = int(query.get("port", DEFAULT_PORT)) if parts.port is None else parts.port
    host.encode("idna")  # raises a ValueError for an empty or overlong label
    if not re.fullmatch(r"[\w.-]+|[0-9a-f:.]+(%\w+)?", host) or not 0 < port < 2**16:
        raise ValueError("invalid host or port")
    return host, port


def _display(server: Endpoint) -> str:
    if isinstance(server, str):
        return server
    host, port = server
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _logins(userinfo: str, pairs: list[tuple[str, str]]) -> tuple[tuple[str, ...], ...]:
    query = dict(pairs)
    auth = [value for name, value in pairs if re.fullmatch(r"auth(\[[01]?\])?", name)]
    name, colon, password = map(unquote, userinfo.partition(":"))
    password = password or query.get("password") or (auth[-1] if auth else "")
    user = name or query.get("username") or (auth[0] if len(auth) > 1 else "")
    if name and not colon and not password:
        # In redis://WORD@host, Symfony reads a password and redis-py a user name. The password
        # comes first, because the server logs the user name of a failed attempt.
        return (name,), (name, "")
    if user == "default" and password:  # a server without ACLs accepts only the password
        return (user, password), (password,)
    if user:
        return ((user, password),)
    return ((password,),) if password else ()


def _timeouts(query: dict[str, str]) -> dict[str, Any]:
    seconds = {name: float(query[name]) for name in _TIMEOUTS if query.get(name)}
    return {name: value for name, value in seconds.items() if 0 < value <= 3600}


def _tls_options(query: dict[str, str]) -> dict[str, Any]:
    """Translate `ssl[...]` (Symfony, Predis), `context[stream][...]` (Laravel) and `ssl_...`."""
    php = {
        match[1]: value
        for name, value in query.items()
        if (match := re.fullmatch(r"(?:ssl|context\[(?:stream|ssl)\])\[(\w+)\]", name))
    }
    given = {ours: php[theirs] for theirs, ours in PHP_TLS_OPTIONS.items() if theirs in php}
    if php.get("verify_peer", "1").lower() in _PHP_FALSE:
        given["ssl_cert_reqs"] = "none"
    if php.get("verify_peer_name", "1").lower() in _PHP_FALSE:
        given["ssl_check_hostname"] = "false"
    supported = inspect.signature(redis.SSLConnection).parameters
    given |= {name: query[name] for name in query if name.startswith("ssl_") and name in supported}
    if given.get("ssl_cert_reqs", "") not in ("", "none", "optional", "required"):
        raise NotChecked("The URL's ssl_cert_reqs option must be none, optional or required.")
    for theirs, ours in PHP_TLS_OPTIONS.items():
        if ours != "ssl_password" and given.get(ours) and not os.path.exists(given[ours]):
            option = ours if ours in query else theirs
            raise NotChecked(f"The path in the URL's {option} option does not exist.")
    typed = parse_url(f"rediss://?{urlencode(given)}")
    return {name: typed[name] for name in given if name in typed}
