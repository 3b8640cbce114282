"""The MySQL proxy of a setup command. It runs each statement at once, including DDL."""

from typing import Any

from pymysql.constants import COMMAND

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.programs.proxies import mysql_proxy
from locklab.sql import outline
from locklab.sql.script import Scanner, ScriptError
from locklab.stores.migration import Recorder
from locklab.stores.mysql import protocol
from locklab.stores.mysql.protocol import Packets


class Proxy(mysql_proxy.Proxy):
    def __init__(self, recorder: Recorder, ask: SendCommand, session: str) -> None:
        super().__init__(ask, session, "", recorder.connection(session), [])
        self._recorder = recorder

    def _run(self, sql: str, values: tuple[Any, ...], client: Any) -> Packets:
        statement = outline(sql, client.dialect)
        if self._multi_statements and not client.prepared and statement.contains(";"):
            try:
                pieces = list(Scanner(sql, client.dialect))
            except ScriptError as error:
                raise NotModelled(f"Its SQL is malformed at {error}") from error
            parts = [outline(piece.text, client.dialect) for piece in pieces]
            if len(parts) > 1:
                return self._run_batch(parts, client)
        if statement.verb == "USE":
            return self._ok(b"")
        response: Packets = self._recorder.execute(self._session, client, sql, values)
        self._status = protocol.status(self._metadata.exchange(bytes([COMMAND.COM_PING])))
        return response

    def _end_session(self) -> None:
        self._run("ROLLBACK", (), self._settings)
        self._run("DO RELEASE_ALL_LOCKS()", (), self._settings)
        self._recorder.disconnect(self._session)

    def _dispatch(self, packet: bytes) -> Packets:
        self._metadata = self._recorder.connection(self._session)  # a reset replaces it
        return super()._dispatch(packet)
