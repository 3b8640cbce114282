"""Connect to the server in LABKIT_MYSQL_URL, or start a private MySQL or MariaDB on first use.

A private server is removed with its data when this process exits.
"""

import atexit
import contextlib
import importlib.util
import os
import time
from collections.abc import Collection
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qs, unquote, urlsplit

from locklab.engine.model.errors import NoServer
from locklab.stores.mysql import installation, launcher
from locklab.stores.mysql.installation import MARIADB, MIN_VERSION, MYSQL, Installation
from locklab.stores.server_process import (
    SOCKET_PATH_MAX,
    STARTUP_TIMEOUT_S,
    RunningServer,
    temporary_folder,
)

if TYPE_CHECKING:
    from pymysql.connections import Connection

URL = "LABKIT_MYSQL_URL"
EXAMPLE = "mysql://me:password@localhost:3306"


@dataclass(frozen=True)
class MariaServer(RunningServer):
    """A running MariaDB or MySQL server.

    Attributes:
        address: the location and credentials, as arguments for `pymysql.connect`.
    """

    address: dict[str, Any] = field(default_factory=dict)

    @property
    def product(self) -> str:
        return MARIADB if MARIADB in self.name else MYSQL

    @cached_property
    def in_utc(self) -> MariaServer:
        """This server, with connections whose time zone is UTC, as a private server's is anyway."""
        if self.process is not None:
            return self
        return replace(self, address={**self.address, "init_command": "SET time_zone = '+00:00'"})

    def identify(self) -> tuple[str, str]:
        """Ask the server for its product and version."""
        with contextlib.closing(self.connect()) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT version()")
            return installation.product_and_version(str((cursor.fetchone() or [""])[0]))

    def connect(self, **options: Any) -> Connection[Any]:
        """Open a PyMySQL connection, by default in autocommit mode.

        Raises:
            ServerGone: if the server is unreachable or rejects the login.
        """
        from pymysql.err import OperationalError

        try:
            return self.connect_raw(**options)
        except OperationalError as error:
            raise self.unavailable_error(error.args[-1]) from error

    def connect_raw(self, **options: Any) -> Connection[Any]:
        """Like `connect`, but let the driver's exceptions propagate."""
        import pymysql

        settings = {
            "autocommit": True,
            "charset": "utf8mb4",
            "connect_timeout": self.connect_timeout_s,
        }
        return pymysql.connect(**{**settings, **self.address, **options})


def server_source(product: str = MARIADB) -> str:
    """Report where `server_for` would get a server, without starting one.

    Returns:
        The name of the URL variable, the path of a server program, or "" if none is usable.
    """
    if not importlib.util.find_spec("pymysql"):
        return ""
    if os.environ.get(URL):
        return URL
    program = installation.choose(product)
    return program.path if program else ""


#: The servers in use, by URL or by the path of their program.
_running: dict[str, MariaServer] = {}


def server_for(product: str) -> MariaServer:
    """Return the user's server if one is configured, otherwise this process's private server.

    Args:
        product: "MySQL" or "MariaDB". If it is not installed, the other one stands in for it.

    Raises:
        NoServer: if no server is available, or it is too old.
        ServerGone: if the user's server does not respond.
    """
    if not importlib.util.find_spec("pymysql"):
        raise NoServer(f"The driver for {product} is missing. Run: pip install PyMySQL")
    if url := os.environ.get(URL):
        if url not in _running:
            _running[url] = _check_version(parse_server_url(url, URL))
        return _running[url]
    program = installation.choose(product)
    if program is None:
        raise NoServer(
            "No MySQL (8.0 or later) or MariaDB (10.6 or later) server was found. Put mysqld on "
            f"PATH, or install a separate copy without root: `{installation.INSTALL_COMMAND}`. "
            f"To use a running server, set {URL}, for example to {EXAMPLE}."
        )
    if program.path in _running and _running[program.path].stopped:
        _running.pop(program.path).remove()
    if program.path not in _running:
        _running[program.path] = start_private_server(program, "--skip-grant-tables")
    return _running[program.path]


def available_product(preferred: str) -> str:
    """Return the product that `server_for` would provide, without starting a server."""
    if os.environ.get(URL):
        return server_for(preferred).product
    program = installation.choose(preferred)
    return program.product if program else preferred


def mariadb_server() -> MariaServer:
    return server_for(MARIADB)


def mysql_server() -> MariaServer:
    return server_for(MYSQL)


def parse_server_url(
    url: str, source: str, options: Collection[str] = ("unix_socket",)
) -> MariaServer:
    """Parse a server URL without connecting. `?unix_socket=/path` selects a socket.

    Args:
        source: the option or variable that supplied the URL, for error messages.
        options: the permitted query parameters.

    Raises:
        NoServer: if the URL is invalid.
    """
    name = f"The database that {source} names"
    try:
        parts = urlsplit(url)
        port, query = parts.port or 3306, parse_qs(parts.query, strict_parsing=bool(parts.query))
        is_mysql_url = parts.scheme.partition("+")[0] in ("mysql", "mariadb") and parts.hostname
        if not is_mysql_url or query.keys() - {*options}:
            raise ValueError
    except ValueError:  # the original message could reveal the password
        raise NoServer(f"{source} is not a valid URL. Use the form {EXAMPLE}.") from None
    address = {
        "host": parts.hostname or "localhost",
        "port": port,
        "user": unquote(parts.username or ""),
        "password": unquote(parts.password or ""),
        "database": unquote(parts.path.strip("/")) or None,
    }
    if "unix_socket" in query:
        address["unix_socket"] = query["unix_socket"][0]
    return MariaServer("mariadb", url, name, address=address)


def _check_version(server: MariaServer) -> MariaServer:
    """Reject a server that is too old. Otherwise return it with its name and version set."""
    product, version = server.identify()
    if not installation.is_supported(product, version):
        oldest = ".".join(map(str, MIN_VERSION[product]))
        raise NoServer(f"{server.name} is {product} {version}, and {oldest} or later is needed.")
    return replace(server, name=f"{product} {version}", version=version)


def start_private_server(program: Installation, *options: str) -> MariaServer:
    """Start a new server with these additional options. It runs until this process exits."""
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(temporary_folder(launcher.parent_directory(program)))
        path = str(directory / "s")
        if len(os.fsencode(path)) > SOCKET_PATH_MAX:
            raise NoServer(
                f"{program.product} needs a short path for its socket, and {path} is too long. "
                f"Set TMPDIR to a folder such as /tmp, or {URL}."
            )
        process = launcher.launch(program, Path(path), *options)
        stack.callback(launcher.stop, process)
        # Without `ssl_disabled`, PyMySQL's TLS setup dominates the connection time.
        address = {"unix_socket": path, "user": "root", "ssl_disabled": True}
        server = MariaServer(
            "mariadb",
            f"mysql://root@localhost/?unix_socket={path}",
            f"The {program.product} server",
            process=process,
            log=directory / "log",
            address=address,
        )
        _wait_for(server)
        server = replace(_check_version(server), cleanup=stack.pop_all())
        atexit.register(server.remove)
    return server


def _wait_for(server: MariaServer) -> None:
    from pymysql.err import OperationalError

    deadline = time.monotonic() + STARTUP_TIMEOUT_S
    while True:
        try:
            return server.connect_raw().close()
        except OperationalError as error:
            if server.stopped or time.monotonic() > deadline:
                status = server.state("no answer")
                raise NoServer(f"{server.name} did not start: it {status}") from error
        time.sleep(0.02)  # PyMySQL formats a traceback for each failed attempt
