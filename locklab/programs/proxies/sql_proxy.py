"""The protocol-independent part of the SQL proxies: submitting a statement as a step.

Subclasses parse the wire protocol and decide which statements need a step.
"""

from dataclasses import replace
from typing import Any

from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Command, Lost, SendCommand
from locklab.engine.model.rejections import Rejection, sql_rejection
from locklab.sql import Statement
from locklab.stores.sql_commands import command


class SqlProxy:
    """The server side of one SQL connection of an external program.

    Args:
        ask: suspends the program until the search executes a command, and returns the reply.
        session: the connection's name, such as "A1".
        store: the database's name in `lab.shared`.
        rejections: collects the statements that the server rejects outside a step.
        databases: collects the names of the databases whose tables the program means to use. Every
            name leads to the check's only database.

    Attributes:
        closed: whether the client has ended the session.
        holds_session_lock: whether it holds a named or advisory lock, if no transaction is open.
    """

    closed = holds_session_lock = False

    def __init__(
        self,
        ask: SendCommand,
        session: str,
        store: str,
        rejections: list[Rejection],
        databases: set[str] | None,
    ) -> None:
        self._ask, self._session, self._store = ask, session, store
        self._rejections = rejections
        self._databases = set() if databases is None else databases
        self._database = ""  # the name that the client has chosen
        self._buffer = b""
        self._last_statement = self._last_lock_request = ""

    @property
    def in_transaction(self) -> bool:
        """Whether the session has an open transaction."""
        raise NotImplementedError

    def describe_unreleased(self) -> str:
        """Name the transaction or lock that would end with the connection, or return ""."""
        if self.in_transaction:
            return f'an open transaction, whose last statement was "{self._last_statement}"'
        if self.holds_session_lock:
            return f'a session lock, last requested by "{self._last_lock_request}"'
        return ""

    def feed(self, data: bytes) -> None:
        """Buffer data from the client without processing it."""
        self._buffer += data

    def _record_rejection(self, statement: Statement, reply: bytes) -> None:
        """Examine a RESP reply from the metadata connection, which the search never sees."""
        rejection = sql_rejection(statement, reply)
        if rejection is not None and rejection not in self._rejections:
            self._rejections.append(rejection)
        if rejection is not None:
            self._record_database(statement)

    def _record_database(self, statement: Statement) -> None:
        """Merely connecting does not count, and neither does reading a catalog."""
        tables = [name for name in statement.access.tables if not name.startswith("pg_")]
        if tables and self._database not in ("", "information_schema"):
            self._databases.add(self._database)

    def _request_reply(
        self,
        statement: Statement,
        values: tuple[Any, ...],
        client_settings: bytes,
        display_text: str,
    ) -> bytes:
        """Suspend until the search executes the statement, and return the reply.

        The store may split a statement that is not atomic into a read and a write. It then returns
        READ_STEP_DONE for the first step, and the second step returns the result.

        Args:
            client_settings: the encoded session settings under which the statement runs.
            display_text: if not empty, replaces the statement in traces.

        Raises:
            ConnectionError: if the schedule loses the request or its reply.
        """
        request = command(
            statement.text, values, self._session, self._store, dialect=statement.dialect
        )
        request = replace(
            request,
            argvs=((*request.argvs[0], client_settings),),
            text=display_text or request.text,
        )
        self._last_statement = str(request)
        self._record_database(statement)
        if any(name == "get_lock" or "advisory_lock" in name for name in statement.functions):
            self._last_lock_request = self._last_statement
        reply = self._ask(request)
        if reply == READ_STEP_DONE:
            description = (
                f"(the {request.name} {'locks' if request.name == 'SELECT' else 'writes'})"
            )
            reply = self._ask(Command((WRITE_STEP,), self._session, self._store, text=description))
        if isinstance(reply, Lost):
            raise ConnectionError
        return reply
