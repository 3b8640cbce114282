"""Answer external programs' MySQL requests that do not touch table data.

Drivers query the version, set variables, inspect columns and prepare statements. These requests do
not depend on other workers, so they are not steps in a schedule. They run on a separate connection,
and the replies are memoized.
"""

import math
from collections.abc import Callable, Collection, Sequence
from decimal import Decimal
from itertools import pairwise
from typing import Any

from pymysql.constants import COMMAND

from locklab.engine.model.errors import NotModelled
from locklab.sql import Statement, parse
from locklab.stores.mysql import protocol
from locklab.stores.mysql.client_settings import SHOW_ISOLATION, ClientSettings, Isolation
from locklab.stores.mysql.dialect import (
    NAMED_LOCK_FUNCTIONS,
    for_mariadb,
    for_replay,
    nondeterministic_calls,
    reject_account_change,
)
from locklab.stores.mysql.passthrough import PassthroughBackend, clock_and_seed, query
from locklab.stores.mysql.protocol import Packets, Reply
from locklab.stores.mysql.server import MariaServer
from locklab.stores.mysql.uuids import TABLES_WITH_UUID_DEFAULT
from locklab.stores.recovery import Breakable, breaks_if_interrupted
from locklab.stores.sql_commands import Value

_METADATA_SHOW_TARGETS = (
    *("variables", "collation", "character set", "charset", "engines", "databases", "schemas"),
    *("tables", "columns", "fields", "index", "indexes", "keys", "create table"),
)
_EXPLAINABLE = ("select", "insert", "replace", "update", "delete", "table", "for", "analyze")
_GLOBAL_SCOPES = ("global", "persist", "persist_only")
_NOT_SESSION_SETTINGS = (*_GLOBAL_SCOPES, "password", "role", "default role", "statement")
_UNSUPPORTED_SETTINGS = {
    *("timestamp", "insert_id", "last_insert_id", "identity"),
    "idle_readonly_transaction_timeout",
    "idle_write_transaction_timeout",
}
#: Server variable -> the field of `ClientSettings`, and the variable's unit in milliseconds.
_TIMEOUTS = {
    "max_statement_time": ("statement_timeout_ms", 1000),
    "max_execution_time": ("select_timeout_ms", 1),
    "idle_transaction_timeout": ("idle_timeout_ms", 1000),
}
_UNLIMITED_S = 100_000_000  # the innodb_lock_wait_timeout that stands for no limit


def touches_no_rows(statement: Statement, tables: Collection[str]) -> bool:
    """Return whether a statement reads only server, session or schema metadata.

    Args:
        tables: the database's table names, in lower case.
    """
    if statement.verb == "SHOW":
        has_modifier = statement.starts_with("full", "session", "global", at=1)
        return statement.starts_with(*_METADATA_SHOW_TARGETS, at=2 if has_modifier else 1)
    if statement.verb in ("DESCRIBE", "DESC", "EXPLAIN"):
        return not statement.contains(*_EXPLAINABLE)
    if statement.verb != "SELECT":
        return False
    return not (
        statement.clock_calls
        or nondeterministic_calls(statement)
        or _uses_user_variable(statement)
        or statement.functions & {"last_insert_id", *NAMED_LOCK_FUNCTIONS}
        or statement.contains("into")
        or statement.names.intersection(tables)
        or any(source.name not in ("information_schema", "dual") for source in statement.sources)
    )


def _uses_user_variable(statement: Statement) -> bool:
    return any(not variable.startswith("@@") for variable in statement.variables)


def _variable_names(statement: Statement) -> frozenset[str]:
    """Return a superset of the system variables that a SET statement assigns."""
    return statement.names | {name.lstrip("@").rpartition(".")[2] for name in statement.variables}


def _reject_unsupported_setting(statement: Statement) -> None:
    prefixes = tuple(f"@@{scope}." for scope in _GLOBAL_SCOPES)
    for index, (previous, word) in enumerate(pairwise(statement.words), start=1):
        is_global = word.startswith(prefixes) and statement.starts_with(
            "=", ":", '""', at=index + 1
        )
        keywords = _NOT_SESSION_SETTINGS if index == 1 else _GLOBAL_SCOPES
        if previous in ("set", ",") and (is_global or statement.starts_with(*keywords, at=index)):
            raise NotModelled(
                f'"{statement}" changes more than this session, which is not modelled.'
            )
    reject_account_change(statement)
    if _uses_user_variable(statement):
        raise NotModelled(f'"{statement}": user-defined variables are not modelled.')
    if unsupported := _variable_names(statement) & _UNSUPPORTED_SETTINGS:
        raise NotModelled(f'"{statement}": {min(unsupported)} is not modelled.')


class MetadataConnection(PassthroughBackend, Breakable):
    """The metadata connection, shared by all programs. It never keeps a transaction open.

    Attributes:
        version: the version string from the server's handshake.
        schema: the database name.
        tables: the table names, in lower case.
        uuid_tables: those with a column that defaults to UUID().
    """

    protocol_name = "mysql"

    def __init__(self, server: MariaServer, settings: Sequence[str], schema: str) -> None:
        super().__init__(server, settings)
        self.version = str(self._connection.get_server_info())
        self.schema = schema
        self.tables = [str(name).lower() for (name,) in self.run_sql("SHOW TABLES")[0]]
        self.uuid_tables = {name for (name,) in self._text_rows(TABLES_WITH_UUID_DEFAULT)}
        self._collations: dict[int, str] = {}
        self._cache: dict[tuple[Any, ...], Packets] = {}
        self._set_cache: dict[tuple[ClientSettings, str], tuple[Packets, ClientSettings]] = {}

    def reply_to(self, client: ClientSettings, sql: str, values: tuple[Value, ...]) -> Packets:
        """Return the reply to a metadata query."""

        def fetch() -> Packets:
            text = sql.encode("latin-1" if client.raw else "utf-8")
            return self.exchange(
                self.execute_packet(sql, values) if client.prepared else query(text)
            )

        return self._memoized((client, sql, values), fetch)

    def lock_timeout_reply(
        self, client: ClientSettings, statement: Statement, values: tuple[Value, ...], state: int
    ) -> Reply:
        """Get the reply of a timed-out GET_LOCK by requesting the held lock with timeout 0."""
        nonblocking_sql, values = for_replay(statement, values, 0)
        self.use_settings(client)
        for setting in clock_and_seed(client):
            self.run_sql(setting)
        packets = self.exchange(
            self.execute_packet(nonblocking_sql, values)
            if client.prepared
            else query(nonblocking_sql)
        )
        packets = protocol.with_status(
            protocol.restore_column_names(packets, nonblocking_sql, statement), state
        )
        return Reply.of(packets, state, prepared=client.prepared)

    def prepare(self, client: ClientSettings, text: bytes) -> Packets:
        """Return the server's response to COM_STMT_PREPARE."""

        def fetch() -> Packets:
            packets = self.exchange(bytes([COMMAND.COM_STMT_PREPARE]) + text)
            if packets[0][0] == protocol.OK:
                self.send_raw([bytes([COMMAND.COM_STMT_CLOSE]) + packets[0][1:5]])
            return packets

        return self._memoized((client, text), fetch)

    @breaks_if_interrupted
    def _memoized(self, key: tuple[Any, ...], fetch: Callable[[], Packets]) -> Packets:
        if key not in self._cache:
            self.use_settings(key[0])
            self._cache[key] = fetch()
            self.exchange(query("ROLLBACK"))  # with autocommit off, a read opens a transaction
        return self._cache[key]

    def set(self, client: ClientSettings, sql: str) -> tuple[Packets, ClientSettings]:
        """Run a SET statement. Return its reply and the updated session settings.

        Raises:
            NotModelled: if the setting affects other sessions or cannot be replayed.
        """
        if (client, sql) not in self._set_cache:
            self._set_cache[client, sql] = self._apply_setting(client, sql)
        return self._set_cache[client, sql]

    @breaks_if_interrupted
    def _apply_setting(self, client: ClientSettings, sql: str) -> tuple[Packets, ClientSettings]:
        statement = parse(sql, client.dialect)
        _reject_unsupported_setting(statement)
        if "MariaDB" in self.version:
            sql = for_mariadb(statement)
        self.use_settings(client)
        packets = self.exchange(query(sql))
        if packets[0][0] == protocol.ERROR:
            return packets, client
        timeouts = sorted(_variable_names(statement) & _TIMEOUTS.keys())
        variables = [
            "time_zone",
            "system_time_zone",
            "innodb_lock_wait_timeout",
            "sql_mode",
            *timeouts,
        ]
        ((zone, system_zone, wait_s, sql_mode, *durations),) = self._text_rows(
            f"SELECT @@{', @@'.join(variables)}"
        )
        self._disable_timeouts()
        level = Isolation.from_variables(self._text_rows(SHOW_ISOLATION))
        timeouts_ms: dict[str, Any] = {}
        for name, duration in zip(timeouts, durations, strict=True):
            field, unit_ms = _TIMEOUTS[name]
            timeouts_ms[field] = math.ceil(Decimal(duration) * unit_ms)
        if int(wait_s) != _UNLIMITED_S:  # in MariaDB, 0 means "do not wait"
            timeouts_ms["lock_wait_timeout_ms"] = max(int(wait_s) * 1000, 1)
        self._client = client._replace(
            settings=(*client.settings, sql),
            isolation=level.isolation,
            snapshot_isolation=level.snapshot_isolation,
            time_zone=system_zone if zone == "SYSTEM" else zone,
            ansi_quotes="ANSI_QUOTES" in sql_mode,
            backslash_escapes="NO_BACKSLASH_ESCAPES" not in sql_mode,
            **timeouts_ms,
        )
        return packets, self._client

    def _text_rows(self, sql: str) -> list[list[str]]:
        """Run a query and return strings, although SET NAMES binary makes the server send bytes."""
        return [
            [value.decode() if isinstance(value, bytes) else str(value) for value in row]
            for row in self.run_sql(sql)[0]
        ]

    @breaks_if_interrupted
    def collation(self, number: int) -> str:
        """Return the SET NAMES statement for the collation ID in a client's handshake."""
        if number not in self._collations:
            rows = self._text_rows(
                "SELECT character_set_name, collation_name FROM "
                f"information_schema.collations WHERE id = {number}"
            )
            names = f"{rows[0][0]} COLLATE {rows[0][1]}" if rows else "utf8mb4"
            self._collations[number] = f"SET NAMES {names}"
        return self._collations[number]
