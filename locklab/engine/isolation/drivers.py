"""Where to stop the database drivers that are written in C, whose sockets Python cannot see.

Known gap: a psycopg2 connection that was opened outside the worker has no such place, and neither
has a driver that is not listed here.
"""

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any, NamedTuple

from locklab.engine.isolation.endpoints import Destination, Endpoint


class EntryPoint(NamedTuple):
    """A function that is called before a driver connects or sends a statement.

    Attributes:
        path: its name in the module, such as "Connection.wait".
        destination: finds the server from the function's arguments.
    """

    path: str
    destination: Callable[..., Destination]


def _postgresql(settings: Mapping[str, Any], *_: Any, **__: Any) -> Destination:
    """Apply libpq's defaults. Of several hosts, this is the first, and of none, it is localhost."""
    host = settings.get("host") or settings.get("hostaddr") or os.environ.get("PGHOST", "localhost")
    port = settings.get("port") or os.environ.get("PGPORT", 5432)
    host, port = (str(each).partition(",")[0] for each in (host, port))
    if host.startswith(("/", "@")):
        return f"{host}/.s.PGSQL.{port}"
    return Endpoint(host.lower(), int(port) if port.isdecimal() else 5432)


def _psycopg_connection(connection: Any, *_: Any, **__: Any) -> Destination:
    return _postgresql({"host": connection.info.host, "port": connection.info.port})


def _psycopg2(dsn: str, *_: Any, **__: Any) -> Destination:
    return _postgresql(sys.modules["psycopg2.extensions"].parse_dsn(dsn))


def _mysqlclient(_: Any, host: str = "", *__: Any, **settings: Any) -> Destination:
    port = int(settings.get("port") or 3306)
    return settings.get("unix_socket") or Endpoint((host or "localhost").lower(), port)


def _mysqlclient_connection(connection: Any, *_: Any) -> Destination:
    host = connection.get_host_info().partition(" via ")[0]
    return Endpoint(host.lower(), connection.port or 3306)


#: By the name of the module.
ENTRY_POINTS = {
    "psycopg.connection": [
        EntryPoint("conninfo_attempts", _postgresql),
        EntryPoint("Connection.wait", _psycopg_connection),
    ],
    "psycopg.connection_async": [
        EntryPoint("conninfo_attempts_async", _postgresql),
        EntryPoint("AsyncConnection.wait", _psycopg_connection),
    ],
    "psycopg2": [EntryPoint("_connect", _psycopg2)],
    "MySQLdb.connections": [
        EntryPoint("Connection.__init__", _mysqlclient),
        EntryPoint("Connection.query", _mysqlclient_connection),
    ],
}


class ImportWatcher:
    """A finder for `sys.meta_path`, which reports each of those modules once it has been loaded."""

    def __init__(self, on_load: Callable[[ModuleType], None]) -> None:
        self._on_load = on_load

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in ENTRY_POINTS else None
        if spec is None or not isinstance(spec.loader, SourceFileLoader):
            return None
        load = spec.loader.exec_module

        def load_and_report(module: ModuleType) -> None:
            load(module)
            self._on_load(module)

        spec.loader.exec_module = load_and_report  # type: ignore[method-assign]
        return spec
