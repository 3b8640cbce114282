"""A real MySQL session for a program that changes the schema while it is being loaded."""

from collections.abc import Callable, Sequence
from typing import Any

from pymysql.constants import SERVER_STATUS

from locklab.sql import Statement, outline
from locklab.stores.mysql import protocol
from locklab.stores.mysql.client_settings import ClientSettings
from locklab.stores.mysql.metadata import MetadataConnection
from locklab.stores.mysql.protocol import Packets
from locklab.stores.mysql.server import MariaServer
from locklab.stores.sql_commands import Value


class MigrationConnection(MetadataConnection):
    """Runs every statement, and keeps its transaction and session state.

    Args:
        admit: applies the loader's restrictions to a statement, and returns the SQL to send.
    """

    def __init__(
        self,
        server: MariaServer,
        settings: Sequence[str],
        schema: str,
        admit: Callable[[Statement], str],
    ) -> None:
        super().__init__(server, settings, schema)
        self._admit = admit

    def reply_to(self, client: ClientSettings, sql: str, values: tuple[Value, ...]) -> Packets:
        packets = last = super().reply_to(client, self._admit(outline(sql, client.dialect)), values)
        while (  # CALL can have several results
            last[-1][0] != protocol.ERROR
            and protocol.status(last) & SERVER_STATUS.SERVER_MORE_RESULTS_EXISTS
        ):
            last = self._response()
            packets += last
        return packets

    def _memoized(self, key: tuple[Any, ...], fetch: Callable[[], Packets]) -> Packets:
        self.use_settings(key[0])
        return fetch()
