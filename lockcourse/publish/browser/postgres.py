"""Make `postgres(...)` use PGlite; see the package `pglite`. PGlite loads on first use."""

import sys
from types import ModuleType
from typing import Any

from locklab.engine.model.store import Store
from locklab.stores.postgresql import server
from locklab.stores.postgresql.resource import postgres

_LIBPQ_CLASSES = ("PGconn", "PGresult", "Conninfo", "Escaping", "PGcancel", "PGcancelConn")


def install() -> None:
    """Prepare Pyodide, which has neither libpq nor a server."""
    sys.modules["psycopg.pq.pq_ctypes"] = _empty_libpq_binding()
    for owner, name, replacement in REPLACEMENTS:
        setattr(owner, name, replacement)


def _empty_libpq_binding() -> ModuleType:
    """Let psycopg be imported, because workers catch its exception classes."""
    binding = ModuleType("pq_ctypes")
    vars(binding).update(
        {name: type(name, (), {}) for name in _LIBPQ_CLASSES},
        __impl__="python",
        __build_version__=0,
        version=lambda: 0,
    )
    return binding


def _store(resource: postgres) -> Store:
    from lockcourse.publish.browser.pglite.store import PgliteDatabase
    from locklab.stores.timeouts import Timeouts

    return PgliteDatabase(resource.statements, Timeouts(*resource._timeouts), resource._pooled)


#: An object, the name of its attribute, and the value that it has in the browser.
REPLACEMENTS: tuple[tuple[object, str, Any], ...] = (
    (postgres, "store", _store),
    (server, "databases", lambda: {"postgres": "PGlite"}),
)
