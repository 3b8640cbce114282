"""Answer external programs' PostgreSQL requests that do not touch table data.

Drivers query the version, set variables, read the catalogs and prepare statements. These requests
do not depend on other workers, so they are not steps in a schedule. They run on a separate
connection, and the replies are memoized.
"""

from collections.abc import Callable, Collection
from typing import Any, TypeVar

from psycopg.pq import ExecStatus

from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL, Statement, parse
from locklab.stores.postgresql.catalog import query_catalog
from locklab.stores.postgresql.dialect import reject_nondeterministic
from locklab.stores.postgresql.generated_ids import SESSION_FUNCTIONS, UUID_FUNCTIONS
from locklab.stores.postgresql.passthrough import ClientSettings, PassthroughBackend
from locklab.stores.postgresql.protocol import Column, Reply, error_from_result, result_columns
from locklab.stores.postgresql.server import PostgresServer
from locklab.stores.postgresql.settings import set_isolation, setting_of, without_timeout
from locklab.stores.recovery import Breakable, breaks_if_interrupted
from locklab.stores.sql_commands import Value

#: The settings that the server sends in ParameterStatus messages, at startup and on change.
REPORTED_PARAMETERS = (
    "server_version",
    "server_encoding",
    "client_encoding",
    "application_name",
    "is_superuser",
    "session_authorization",
    "DateStyle",
    "IntervalStyle",
    "TimeZone",
    "integer_datetimes",
    "standard_conforming_strings",
    "default_transaction_read_only",
    "in_hot_standby",
)
_STATEFUL_PREFIXES = (
    *SESSION_FUNCTIONS,
    *UUID_FUNCTIONS,
    "nextval",
    "setval",
    "set_config",
    "pg_advisory",
    "pg_try_advisory",
    "pg_notify",
)
_UNSUPPORTED_SETTINGS = {"authorization", "session_authorization", "role", "all"}
# The server reports every alias of UTF-8 as UTF8, except UNICODE, which old JDBC drivers expect.
_UTF8 = {"UTF8", "UNICODE"}
_USER_OBJECTS = """
SELECT relname FROM pg_class WHERE relkind IN ('r', 'v', 'm', 'p', 'f')
AND relnamespace IN ({schemas})
UNION SELECT proname FROM pg_proc WHERE provolatile = 'v' AND pronamespace IN ({schemas})
"""
T = TypeVar("T")


def touches_no_rows(statement: Statement, tables: Collection[str]) -> bool:
    """Return whether a statement reads only server, session or catalog metadata.

    Args:
        tables: the names of the database's tables and volatile functions, in lower case.
    """
    if statement.verb != "SELECT":
        return statement.verb == "SHOW"
    try:
        reject_nondeterministic(statement)
    except NotModelled:
        return False
    only_catalogs = all(
        source.text == "(" or source.name.startswith("pg_") or source.name == "information_schema"
        for source in statement.sources
    )
    # An alias in an ORM's catalog query may have the name of a table.
    referenced = statement.names.intersection(tables)
    if referenced and not statement.access.problem:
        referenced &= statement.access.tables | statement.functions
    return only_catalogs and not (
        referenced
        or statement.clock_calls
        or statement.contains("into")
        or any(name.startswith(_STATEFUL_PREFIXES) for name in statement.functions)
    )


class MetadataConnection(PassthroughBackend, Breakable):
    """The metadata connection, shared by all programs. It never keeps a transaction open.

    Args:
        unlock_tables: releases any table locks, which would block a request.

    Attributes:
        schema: the database name.
        tables: the names of the tables and volatile functions, in lower case.
    """

    protocol_name = "postgresql"

    def __init__(
        self,
        server: PostgresServer,
        database: str,
        schema: str,
        unlock_tables: Callable[[], None],
        isolation: str,
    ) -> None:
        super().__init__(server, database, schema, isolation=isolation)
        self.schema = database
        self._unlock_tables = unlock_tables
        rows = query_catalog(self, _USER_OBJECTS, schema)
        self.tables = [str(name).lower() for (name,) in rows]
        self._cache: dict[tuple[Any, ...], Any] = {}

    def parameter_statuses(self, client: ClientSettings) -> dict[str, str]:
        """Return the ParameterStatus values for a session with these settings."""

        def fetch() -> dict[str, str]:
            statuses = (
                (name, self._libpq.parameter_status(name.encode())) for name in REPORTED_PARAMETERS
            )
            return {name: value.decode() for name, value in statuses if value is not None}

        return self._memoized(client, ("reported",), fetch)

    def reply_to(self, client: ClientSettings, sql: str, values: tuple[Value, ...]) -> Reply:
        """Return the reply to a metadata query."""

        def fetch() -> Reply:
            self.send_raw(sql, values, client)
            return self.answer(self.results()[-1], client)

        return self._memoized(client, (sql, values), fetch)

    def prepare(
        self, client: ClientSettings, sql: str, types: tuple[int, ...]
    ) -> tuple[tuple[int, ...], tuple[Column, ...]] | bytes:
        """Return a statement's parameter type OIDs and columns, or an ErrorResponse message."""

        def fetch() -> Any:
            result = self._libpq.prepare(b"", self._server_text(sql), types or None)
            if result.status != ExecStatus.COMMAND_OK:
                return error_from_result(result)
            result = self._libpq.describe_prepared(b"")
            type_oids = tuple(result.param_type(position) for position in range(result.nparams))
            return type_oids, result_columns(result)

        return self._memoized(client, (sql, types, "prepared"), fetch)

    def set(
        self, client: ClientSettings, sql: str, values: tuple[Value, ...]
    ) -> tuple[Reply, ClientSettings]:
        """Change a session setting. Return the reply and the updated settings.

        Raises:
            NotModelled: if the setting cannot be replayed or depends on real time.
        """
        statement = parse(sql, POSTGRESQL)
        text = statement.display(values)
        setting = setting_of(statement, values)
        if setting and setting.name in _UNSUPPORTED_SETTINGS:
            raise NotModelled(f'"{text}" is not modelled. Remove the statement for this check.')
        if setting and (setting.name, setting.value) == (
            "default_transaction_isolation",
            "default",
        ):
            text = set_isolation(self.isolation)  # The scratch database may have another default.
        reply = self.reply_to(client, without_timeout(statement, values), values)
        updated = client._replace(
            settings=(*client.settings, text), types=(), parameter_formats=(), binary=0
        )
        if not reply.error and self.parameter_statuses(updated)["client_encoding"] not in _UTF8:
            raise NotModelled(f'"{text}": only UTF-8 is modelled.')
        return reply, client if reply.error else updated

    @breaks_if_interrupted
    def _memoized(self, client: ClientSettings, key: tuple[Any, ...], fetch: Callable[[], T]) -> T:
        if (client, *key) not in self._cache:
            self._unlock_tables()
            self.reset_session(self._schema)  # the previous query may have changed a setting
            self._settings = ()
            self.use_settings(client)
            self._cache[client, *key] = fetch()
        cached: T = self._cache[client, *key]
        return cached
