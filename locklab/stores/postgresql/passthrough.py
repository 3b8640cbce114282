"""Forward external programs' statements to PostgreSQL and keep the server's complete results.

Server connections are reused across sessions, so the sender's settings are applied before each
statement.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from psycopg.pq import TransactionStatus
from psycopg.pq.abc import PGresult

from locklab.engine.model.commands import Argv, statement_of
from locklab.sql import POSTGRESQL, Statement, parse
from locklab.stores.postgresql.backend import (
    Backend,
    encode_result,
    takes_session_lock,
)
from locklab.stores.postgresql.clock import set_clock, with_clock
from locklab.stores.postgresql.protocol import Reply
from locklab.stores.postgresql.server import PostgresServer
from locklab.stores.postgresql.settings import (
    READ_COMMITTED,
    changes_session_setting,
    without_timeout,
)
from locklab.stores.sql_commands import (
    Value,
    decode_session_settings,
    encode_session_settings,
    program_parameters,
)

_STATUS_BYTES = {
    TransactionStatus.IDLE: b"I",
    TransactionStatus.INTRANS: b"T",
    TransactionStatus.INERROR: b"E",
}


class ClientSettings(NamedTuple):
    """An external program's session settings, and the options of one statement.

    Attributes:
        settings: the SET statements so far, in order.
        types: the type OID of each parameter.
        parameter_formats: the format code of each parameter: 0 for text, 1 for binary.
        binary: the format code of the result.
        now_ms: the virtual time, for BEGIN and statements that read the clock; otherwise None.
        begun_ms: the transaction's start time, for statements that read the clock; otherwise None.
    """

    settings: tuple[str, ...] = ()
    types: tuple[int, ...] = ()
    parameter_formats: tuple[int, ...] = ()
    binary: int = 0
    now_ms: int | None = None
    begun_ms: int | None = None

    @property
    def encoded(self) -> bytes:
        """These settings, encoded as the last element of a statement's `Argv`."""
        return encode_session_settings(self)


def decode_client_settings(argv: Argv) -> ClientSettings | None:
    """Return the settings attached to a statement, or None if a Python worker sent it."""
    state = decode_session_settings(argv)
    return None if state is None else ClientSettings(*state)


class PassthroughBackend(Backend):
    """A connection that serves both Python workers and external programs.

    Args:
        track: is called before each statement, and returns whether it may advance a sequence.
    """

    def __init__(
        self,
        server: PostgresServer,
        database: str,
        schema: str,
        track: Callable[[Statement], bool] = lambda statement: False,
        isolation: str = READ_COMMITTED,
    ) -> None:
        super().__init__(server, database, schema, isolation)
        self._track = track
        #: The session's settings, or None if a transaction may have changed them.
        self._settings: tuple[str, ...] | None = ()
        #: The sender of the outstanding statement.
        self._pending_client: ClientSettings | None = None

    def send(self, argv: Argv) -> None:
        """Send a statement, using its sender's session settings and protocol options."""
        self._pending_client = client = decode_client_settings(argv)
        statement = statement_of(argv)
        uses_sequence = self._track(statement)
        if not self._libpq.pipeline_status:  # `replay` applies the settings before a pipeline
            self.use_settings(client or ClientSettings())
            if uses_sequence and not self.failed:  # lastval() may stem from another session
                self.run_sql("DISCARD SEQUENCES")
        if client is None:
            super().send(argv)
            return
        if client.begun_ms is not None and client.now_ms is not None and not self.failed:
            self.run_sql(set_clock(client.begun_ms, client.now_ms))
        values = program_parameters(argv)
        if changes_session_setting(statement, values):
            self._settings = None
        self.may_hold_session_locks = self.may_hold_session_locks or takes_session_lock(statement)
        self.send_raw(statement.text, values, client)

    def send_raw(self, sql: str, values: Sequence[Value], client: ClientSettings) -> None:
        """Send a statement without waiting for its result."""
        if client.begun_ms is not None:
            sql = with_clock(parse(sql, POSTGRESQL), self._schema)
        with self._translate_errors():
            self._libpq.send_query_params(
                self._server_text(sql),
                list(map(_encode_parameter, values)),
                client.types or None,
                client.parameter_formats or None,
                client.binary,
            )

    def reply(self) -> bytes | None:
        """Return the reply to the outstanding statement, or None if it is not ready."""
        if self._pending_client is None:
            return super().reply()
        with self._translate_errors():
            self._libpq.consume_input()
        return (
            None if self._libpq.is_busy() else self.answer(self.results()[-1], self._pending_client)
        )

    def answer(self, result: PGresult, client: ClientSettings) -> Reply:
        """Convert a libpq result to the reply for an external program."""
        state = _STATUS_BYTES[TransactionStatus(self._libpq.transaction_status)]
        return Reply.of(result, encode_result(result, client.binary), state, client.binary)

    def replay(self, statements: Sequence[Argv]) -> None:
        """Replay statements that are known not to block, pipelined, and discard the replies."""
        clients = [decode_client_settings(argv) or ClientSettings() for argv in statements]
        if any(
            each.begun_ms is not None or each.settings != clients[0].settings for each in clients
        ):
            for argv in statements:  # no pipeline: each needs its own clock or settings
                self.send(argv)
                self.results()
            return
        self.use_settings(clients[0])
        super().replay(statements)

    def use_settings(self, client: ClientSettings) -> None:
        """Apply a client's session settings, which change only between transactions."""
        if self._settings == client.settings or not self.idle:
            return
        if self._settings is None or client.settings[: len(self._settings)] != self._settings:
            self.reset_session(self._schema)
            self._settings = ()
        for setting in client.settings[len(self._settings) :]:
            self.run_sql(without_timeout(parse(setting, POSTGRESQL)))
        self._settings = client.settings


def _encode_parameter(value: Value) -> bytes | None:
    if value is None or isinstance(value, bytes):
        return value
    return str(value).encode()
