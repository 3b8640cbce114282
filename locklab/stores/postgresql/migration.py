"""A real PostgreSQL session for a program that changes the schema while it is being loaded."""

from collections.abc import Callable
from typing import Any

from locklab.sql import POSTGRESQL, Statement, outline
from locklab.stores.postgresql.backend import number_placeholders
from locklab.stores.postgresql.metadata import MetadataConnection, T
from locklab.stores.postgresql.passthrough import ClientSettings
from locklab.stores.postgresql.server import PostgresServer
from locklab.stores.postgresql.settings import READ_COMMITTED


class MigrationConnection(MetadataConnection):
    """Runs every statement, and keeps its transaction and session state.

    Args:
        admit: applies the loader's restrictions to a statement, and returns the SQL to send.
    """

    def __init__(
        self, server: PostgresServer, database: str, schema: str, admit: Callable[[Statement], str]
    ) -> None:
        super().__init__(
            server, database, schema, unlock_tables=lambda: None, isolation=READ_COMMITTED
        )
        self._admit = admit
        self.run_sql("SELECT setseed(0)")

    def _server_text(self, sql: str) -> bytes:
        return number_placeholders(self._admit(outline(sql, POSTGRESQL)))

    def _memoized(self, client: ClientSettings, key: tuple[Any, ...], fetch: Callable[[], T]) -> T:
        self.use_settings(client)
        return fetch()
