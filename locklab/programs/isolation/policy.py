"""Which real servers a program may reach, and a record of what it has used.

A search runs the program many times, and nothing outside the simulation is reset between runs.
So every request is repeated, and a search that has used such a resource cannot report "holds".
"""

from __future__ import annotations

import contextlib
import ipaddress
import re
import socket
import sys
from collections.abc import Iterator, Mapping, Sequence
from urllib.parse import urlsplit

from locklab.programs.isolation.endpoints import Endpoint, canonical_ip
from locklab.programs.isolation.shared_files import FileLedger

#: A network endpoint, or the path of a Unix socket.
Destination = Endpoint | str

DNS_PORT = 53
#: The default ports and socket names of MySQL, PostgreSQL and Redis.
_DATABASE = re.compile(r"(?::(?:3306|5432|6379)|(?:mysql|mariadb|\.s\.PGSQL|redis)[^/]*)$")
_PROXY_VARIABLES = "http_proxy", "https_proxy", "all_proxy"
#: Clients disagree about the port of a proxy URL that has none.
_DEFAULT_PROXY_PORTS = 80, 443, 1080


class Policy:
    """The connection rules of one program, shared by all its runs.

    Attributes:
        used: the servers and locked files outside the simulation that any run has used.
        blocked: the destinations that any run was prevented from reaching.
        files: the files that any run has changed.
    """

    def __init__(
        self,
        allowed: Sequence[Endpoint] = (),
        has_database: bool = False,
        ignored_files: Sequence[str] = (),
    ) -> None:
        self.files = FileLedger(ignored_files)
        self.used: set[str] = set()
        self.blocked: set[str] = set()
        self._allowed = allowed
        self._has_database = has_database
        self._addresses: dict[str, set[str]] = {}
        self._warnings: dict[str, object] = {}

    def rejection(self, destination: Destination, environment: Mapping[str, str]) -> str:
        """Return why a destination is blocked, to follow the worker's name; "" if it is not."""
        if self._is_allowed(destination):
            return ""
        if _DATABASE.search(str(destination)):
            return self._database_rejection(destination)
        if isinstance(destination, str) or destination.port == DNS_PORT:
            return ""
        for variable, proxy in _proxies(environment):
            if self._matches(proxy, destination):
                return self._remote_rejection(destination, f"the proxy in {variable}")
        if is_local(destination):
            return ""
        return self._remote_rejection(destination, "which is on another host")

    def file_rejection(self, path: str) -> str:
        """Like `rejection`, for a change to a file. A worker may change any file."""
        return ""

    def record_connection(self, destination: Destination) -> None:
        """Record that a real server was reached, and warn unless the user has allowed it."""
        self.used.add(str(destination))
        if not self._is_allowed(destination):
            self.warn_once(
                f"a worker connected to {destination}, which Lock Lab does not simulate. Its "
                "requests are really sent, and repeated in every run. If that server is not a "
                "mock, press Ctrl-C now. To simulate an HTTP service, use --http VARIABLE=FILE."
            )

    def warn_once(self, message: str) -> None:
        token = object()  # setdefault is atomic, and each run calls from its own thread
        if self._warnings.setdefault(message, token) is token:
            with contextlib.suppress(OSError, ValueError):  # stderr is closed
                print(f"Warning: {message}", file=sys.stderr, flush=True)

    def _is_allowed(self, destination: Destination) -> bool:
        return any(self._matches(entry, destination) for entry in self._allowed)

    def _matches(self, entry: Endpoint, destination: Destination) -> bool:
        if isinstance(destination, str) or entry.port != destination.port:
            return False
        known = self._addresses.setdefault(entry.host, set())
        if destination.host not in known:  # DNS answers can change during a search
            with contextlib.suppress(OSError, UnicodeError):
                answers = socket.getaddrinfo(entry.host, None, type=socket.SOCK_STREAM)
                known.update(canonical_ip(str(answer[4][0])) for answer in answers)
        return destination.host in known

    def _database_rejection(self, destination: Destination) -> str:
        advice = "" if self._has_database else ". To give it an SQL database, add --sql schema.sql"
        return (
            f"tried to connect to {destination}, which looks like a real database. Lock Lab "
            "blocked the connection because every run would change its data. Make the program "
            "read its addresses from the environment: REDIS_HOST and REDIS_PORT for Redis, and "
            f"DATABASE_URL or DB_HOST and DB_PORT for SQL{advice}"
        )

    def _remote_rejection(self, destination: Endpoint, description: str) -> str:
        unresolved = "".join(
            f". The allowed host name {entry.host} could not be resolved"
            for entry in self._allowed
            if self._addresses.get(entry.host) == set()
        )
        return (
            f"tried to connect to {destination}, {description}. Lock Lab blocked the connection "
            "because the request would really be sent in every run. Replace the call with a stub "
            "(for HTTP, --http PAYMENT_URL=charge.json puts the URL of one in that variable) "
            f"or, if it is safe to repeat, add --allow-connect {destination} (allow_connect in "
            f"Python; a host name works too){unresolved}"
        )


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


def _proxies(environment: Mapping[str, str]) -> Iterator[tuple[str, Endpoint]]:
    """Yield the configured proxies, since even one on loopback leads to other hosts."""
    for variable, value in environment.items():
        if variable.lower() in _PROXY_VARIABLES:
            with contextlib.suppress(ValueError):
                url = urlsplit(value if "://" in value else f"//{value}")
                if url.hostname:
                    for port in [url.port] if url.port else _DEFAULT_PROXY_PORTS:
                        yield variable, Endpoint(url.hostname, port)
