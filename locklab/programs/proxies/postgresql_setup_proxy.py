"""The PostgreSQL proxy of a setup command. It runs each statement at once, including DDL."""

from typing import Any

from locklab.engine.model.commands import SendCommand
from locklab.programs.proxies import postgresql_proxy
from locklab.sql import Statement
from locklab.stores.migration import Recorder
from locklab.stores.postgresql.protocol import Reply


class Proxy(postgresql_proxy.Proxy):
    def __init__(self, recorder: Recorder, ask: SendCommand, session: str) -> None:
        super().__init__(ask, session, "", recorder.connection(session), [])
        self._recorder = recorder

    def _is_cursor_statement(self, statement: Statement) -> bool:
        return False  # the server keeps the cursors, since this session is never replayed

    def _is_metadata_query(self, statement: Statement) -> bool:
        return False

    def _set(
        self, statement: Statement, values: tuple[Any, ...], client: Any
    ) -> tuple[bytes, Reply]:
        before = self._metadata.parameter_statuses(client)
        reply = self._execute_as_step(statement.text, values, client)
        return self._changed_parameters(before), reply

    def _execute_as_step(
        self, sql: str, values: tuple[Any, ...], client: Any, display_text: str = ""
    ) -> Reply:
        reply: Reply = self._recorder.execute(self._session, client, sql, values)
        self._transaction_status = reply.state
        return reply

    def _dispatch(self, kind: bytes, body: bytes) -> bytes:
        response = super()._dispatch(kind, body)
        if self.closed:
            self._recorder.disconnect(self._session)
        return response
