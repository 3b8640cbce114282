"""Network endpoints, and the "HOST:PORT" syntax and the meaning of `allow_connect`."""

import contextlib
import ipaddress
import os
import re
import socket
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from locklab.engine.model.errors import LabkitError

_HOST_NAME = re.compile(r"([\w-]{1,63}\.)*(?!\d+\.?$)[\w-]{1,63}\.?")
_SYNTAX = "Write HOST:PORT, such as api.example.com:443, 192.0.2.7:8080 or [2001:db8::7]:443."
DNS_PORT = 53
#: Unix sockets of the system's name resolution and logging services.
SYSTEM_SOCKET = re.compile(
    r"(/var)?/run/(\.?nscd|dbus/|systemd/(?!private)|avahi|user/\d+/bus$)|/var/lib/sss/|/dev/log$"
)


class Endpoint(NamedTuple):
    """A host name or IP address, and a port."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


#: A network endpoint, or the path of a Unix socket.
Destination = Endpoint | str


class AllowList:
    """The real servers that the user has allowed."""

    def __init__(self, entries: Sequence[Destination]) -> None:
        self._entries = entries
        self._addresses: dict[str, set[str]] = {}

    def allows(self, destination: Destination) -> bool:
        """Whether a worker may reach this Unix socket or IP address."""
        is_dns = isinstance(destination, Endpoint) and destination.port == DNS_PORT
        return is_dns or any(self._matches(entry, destination) for entry in self._entries)

    def unresolved_hosts(self) -> list[str]:
        hosts = (entry.host for entry in self._entries if isinstance(entry, Endpoint))
        return [host for host in hosts if self._addresses.get(host) == set()]

    def _matches(self, entry: Destination, destination: Destination) -> bool:
        if isinstance(entry, str) or isinstance(destination, str):
            return _socket_name(entry) == _socket_name(destination)
        if entry.port != destination.port:
            return False
        known = self._addresses.setdefault(entry.host, set())
        if destination.host not in known:  # DNS answers can change during a search
            known.update(addresses_of(entry.host))
        return destination.host in known


def addresses_of(host: str) -> set[str]:
    """Look up a host's IP addresses. There are none if that fails."""
    with contextlib.suppress(OSError, UnicodeError):
        answers = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
        return {canonical_ip(str(answer[4][0])) for answer in answers}
    return set()


def _socket_name(destination: Destination) -> Destination:
    """Resolve the path of a Unix socket, because /var/run is usually a link to /run."""
    is_path = isinstance(destination, str) and destination.startswith("/")
    return os.path.realpath(str(destination)) if is_path else destination


def is_local(destination: Destination) -> bool:
    """Return whether a destination is on this machine."""
    if isinstance(destination, str):
        return True
    address = ipaddress.ip_address(destination.host)
    if address.is_loopback or address.is_unspecified:
        return True
    # Connecting a UDP socket sends nothing. It selects a route, whose source address equals the
    # destination only if that address belongs to one of this machine's interfaces.
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect(destination)
            return canonical_ip(probe.getsockname()[0]) == destination.host
    except OSError:
        return False


def canonical_ip(address: str | bytes) -> str:
    """Return one spelling for each IP address. Raise ValueError for anything else.

    >>> canonical_ip("::ffff:192.0.2.7"), canonical_ip("FE80:0::1%eth0")
    ('192.0.2.7', 'fe80::1')
    """
    parsed = ipaddress.ip_address(ipaddress.ip_address(address).packed)
    return str(getattr(parsed, "ipv4_mapped", None) or parsed)


def parse_endpoints(entries: Sequence[str]) -> tuple[Endpoint | str, ...]:
    """Validate the entries of `allow_connect`, without looking up host names."""
    if isinstance(entries, str | bytes) or not isinstance(entries, Iterable):
        raise LabkitError(
            f'allow_connect must be a list such as ["api.example.com:443"], not {entries!r}.'
        )
    endpoints = []
    for entry in entries:
        try:
            endpoints.append(_parse(entry))
        except ValueError as error:
            raise LabkitError(
                f"Cannot allow connections to {entry!r}: {error}. {_SYNTAX}"
            ) from None
    return tuple(endpoints)


def _parse(entry: object) -> Endpoint | str:
    if not isinstance(entry, str):
        raise ValueError("it is not a string")
    if entry.startswith(("/", "@")):  # a Unix socket
        return entry
    if "/" in entry or "*" in entry:
        raise ValueError("URLs, relative paths, address ranges and wildcards are not supported")
    if "," in entry:
        raise ValueError("each destination must be given separately")
    host, colon, port = entry.rpartition(":")
    if not colon or not port or entry.endswith("]"):
        raise ValueError("the port is missing")
    host = _parse_host(host)
    if not port.isdecimal() or not 1 <= int(port) <= 65535:
        raise ValueError("the port must be a number from 1 to 65535")
    return Endpoint(host, int(port))


def _parse_host(host: str) -> str:
    if not host:
        raise ValueError("the host is missing")
    bracketed = host.startswith("[") and host.endswith("]")
    if ":" in host and not bracketed:
        raise ValueError("an IPv6 address needs square brackets")
    if _HOST_NAME.fullmatch(host):
        return host.lower()
    try:
        return canonical_ip(host[1:-1] if bracketed else host)
    except ValueError:
        raise ValueError(f"{host!r} is neither a host name nor an IP address") from None
