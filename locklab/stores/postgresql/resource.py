"""The `postgres(...)` declaration, and the connection that Python workers get from it.

A write that depends only on its one target row is a single step. Other writes have separate read
and write steps; see `atomicity`. A statement that waits for a lock blocks its worker until another
worker releases the lock. Deadlocks, serialization failures and timeouts raise psycopg's exceptions
with the server's SQLSTATE. If two statements could interact in a way that no schedule covers, the
verdict is "undecided"; see `statement_races`.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.store import Store
from locklab.sql import POSTGRESQL
from locklab.stores.connection import Connection, ConnectionLost, validate_schema
from locklab.stores.postgresql.server import database_server
from locklab.stores.postgresql.settings import READ_COMMITTED

if TYPE_CHECKING:
    from locklab.stores.postgresql.metadata import MetadataConnection


class postgres:  # noqa: N801  (used like a function)
    """Declare a PostgreSQL database as `lab.shared.<name>`, created by the given statements.

    Args:
        lock_timeout_ms, statement_timeout_ms, idle_in_transaction_session_timeout_ms: each
            session's timeouts in virtual time, or 0 for none. SET LOCAL overrides them for one
            transaction.
        pooled: the size of a shared connection pool in transaction mode, as in PgBouncer. With 0,
            each worker has its own connection.

    Raises:
        LabkitError: if an argument is invalid. A missing server is reported later, when the setup
            assigns the resource.
    """

    #: Whether the server's configuration decides the isolation, as it does for `locklab explore`.
    inherits_isolation = False

    def __init__(
        self,
        *statements: str,
        lock_timeout_ms: int = 0,
        statement_timeout_ms: int = 0,
        idle_in_transaction_session_timeout_ms: int = 0,
        pooled: int = 0,
    ) -> None:
        self.statements = validate_schema(statements, caller="postgres")
        self._timeouts = (
            lock_timeout_ms,
            statement_timeout_ms,
            idle_in_transaction_session_timeout_ms,
        )
        self._pooled = pooled
        for number in (*self._timeouts, pooled):
            if not isinstance(number, int) or number < 0:
                raise LabkitError(f"postgres(): {number!r} is not a non-negative integer.")
        #: Tells symmetry reduction that the order of two BEGINs matters.
        self.shares_connections = pooled > 0

    def store(self) -> Store:
        server = database_server()  # reports a missing server or driver before the imports can fail
        from locklab.stores.postgresql.store import Database
        from locklab.stores.timeouts import Timeouts

        level = server.default_isolation() if self.inherits_isolation else READ_COMMITTED
        self._store = Database(self.statements, Timeouts(*self._timeouts), self._pooled, level)
        return self._store

    def __getstate__(self) -> dict[str, object]:
        """A real worker process gets the declaration without the open store."""
        return {name: value for name, value in vars(self).items() if name != "_store"}

    @property
    def reference(self) -> MetadataConnection:
        """The connection that answers external programs' metadata queries."""
        return self._store.reference

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> Connection:
        connection = _connection_class()(ask, new_session, name)
        connection.resource = self
        return connection


def _connection_class() -> type[Connection]:
    import psycopg

    class Lost(ConnectionLost, psycopg.OperationalError):
        __doc__ = ConnectionLost.__doc__

    class PostgresConnection(Connection):
        _driver = psycopg
        _dialect = POSTGRESQL
        _lost_error = Lost

        def _error(self, kind: str, code: str, message: str) -> Exception:
            if code == "25P03":  # terminated: the next statement opens a new session
                self._session = ""
            return getattr(psycopg.errors, kind)(message)

    return PostgresConnection
