"""The server side of PostgreSQL protocol 3.0, for one connection of a program.

A statement that reads or writes rows becomes a step of the schedule. Startup, session settings,
statement preparation and catalog queries cannot affect other workers, so they are answered
immediately. This assumes that the schema does not change during a search.
"""

import struct
from collections.abc import Callable, Iterator
from typing import Any, ClassVar, NamedTuple

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.rejections import Rejection
from locklab.engine.model.sql_errors import SqlError
from locklab.programs.proxies.postgresql_cursors import Cursors, Declaration, refusal
from locklab.programs.proxies.sql_proxy import SqlProxy
from locklab.sql import POSTGRESQL, Statement, parse
from locklab.sql.tokens import Kind
from locklab.stores.postgresql.dialect import CURSOR_VERBS
from locklab.stores.postgresql.metadata import (
    MetadataConnection,
    touches_no_rows,
)
from locklab.stores.postgresql.passthrough import ClientSettings
from locklab.stores.postgresql.protocol import (
    Column,
    Reply,
    command_complete,
    cstring,
    error,
    error_from_resp,
    error_to_resp,
    message,
    parameter,
    row_description,
)
from locklab.stores.postgresql.settings import changes_session_setting, startup_settings
from locklab.stores.timeouts import TERMINATED

_ENCRYPTION_REQUEST_CODES = {80877103, 80877104}  # SSLRequest and GSSENCRequest
CANCEL_REQUEST_CODE = 80877102
_PROTOCOL_MAJOR = 3
_EXTENDED_QUERY_MESSAGES = b"PBDEC"  # Parse, Bind, Describe, Execute and Close
TEXTOID = 25
#: The transaction status in a ReadyForQuery message.
IDLE, IN_TRANSACTION, FAILED = b"I", b"T", b"E"


class PreparedStatement(NamedTuple):
    """The result of a Parse message.

    Attributes:
        sql: the statement, with each $n replaced by "?".
        parameter_indexes: the zero-based parameter that each "?" refers to.
        types: the type OID of each "?".
        columns: the result columns.
    """

    sql: str
    parameter_indexes: tuple[int, ...]
    types: tuple[int, ...]
    columns: tuple[Column, ...]


class Portal(NamedTuple):
    """A prepared statement with bound values. A format is 0 for text or 1 for binary."""

    prepared: PreparedStatement
    values: tuple[Any, ...]
    parameter_formats: tuple[int, ...]
    result_format: int


class Proxy(SqlProxy):
    """Serves one PostgreSQL connection.

    Args:
        ask, session, store, rejections, databases: see `SqlProxy`.
        metadata: runs the statements that access no rows on a real server, outside the schedule.
    """

    def __init__(
        self,
        ask: SendCommand,
        session: str,
        store: str,
        metadata: MetadataConnection,
        rejections: list[Rejection],
        databases: set[str] | None = None,
    ) -> None:
        super().__init__(ask, session, store, rejections, databases)
        self._metadata = metadata
        self._startup_done = False
        self._ignore_till_sync = False  # set by an error in the extended query protocol
        self._client = ClientSettings()
        #: The session settings that take effect if the open transaction commits.
        self._uncommitted: ClientSettings | None = None
        self._transaction_status = IDLE
        self._prepared: dict[bytes, PreparedStatement] = {}
        self._portals: dict[bytes, Portal] = {}
        self._cursors = Cursors()

    @property
    def in_transaction(self) -> bool:
        return self._transaction_status != IDLE

    # -- message framing --------------------------------------------------------------------------

    def respond(self, data: bytes) -> bytes:
        """Handle every complete message and return the bytes to send back.

        Raises:
            ConnectionError: if the schedule loses a request or its reply.
        """
        self.feed(data)
        responses = []
        while not self._startup_done and len(self._buffer) >= 8 and not self.closed:
            size = int.from_bytes(self._buffer[:4], "big")
            if len(self._buffer) < size:
                break
            startup_packet, self._buffer = self._buffer[4:size], self._buffer[size:]
            responses.append(self._startup(startup_packet))
        if self._startup_done:
            responses += [self._dispatch(kind, body) for kind, body in self._take_messages()]
        return b"".join(responses)

    def _take_messages(self) -> Iterator[tuple[bytes, bytes]]:
        """Remove each complete message from the buffer, and yield its type and body."""
        while len(self._buffer) >= 5:
            end = 1 + int.from_bytes(self._buffer[1:5], "big")
            if len(self._buffer) < end:
                return
            kind, body, self._buffer = self._buffer[:1], self._buffer[5:end], self._buffer[end:]
            yield kind, body

    # -- startup ----------------------------------------------------------------------------------

    def _startup(self, startup_packet: bytes) -> bytes:
        """Handle a startup packet. Decline encryption, and accept any user without a password."""
        code = int.from_bytes(startup_packet[:4], "big")
        if code in _ENCRYPTION_REQUEST_CODES:
            return b"N"
        if code == CANCEL_REQUEST_CODE or code >> 16 != _PROTOCOL_MAJOR:
            self.closed = True
            return b""
        self._startup_done = True
        fields = startup_packet[4:].rstrip(b"\0").decode().split("\0")
        parameters = dict(zip(fields[::2], fields[1::2], strict=False))
        self._database = parameters.get("database") or parameters.get("user", "")
        for sql in startup_settings(parameters):
            self._client = self._metadata.set(self._client, sql, ())[1]
        reported = self._metadata.parameter_statuses(self._client)
        return b"".join(
            [
                message(b"R", struct.pack(">I", 0)),  # AuthenticationOk
                *(message(b"S", cstring(name), cstring(value)) for name, value in reported.items()),
                message(b"K", struct.pack(">II", 1, 1)),  # BackendKeyData
                self._ready_for_query(),
            ]
        )

    def _ready_for_query(self, _: bytes = b"") -> bytes:
        self._ignore_till_sync = False
        return message(b"Z", self._transaction_status)

    # -- messages --------------------------------------------------------------------------------

    def _dispatch(self, kind: bytes, body: bytes) -> bytes:
        """Return the response to one message. Some messages have an empty response."""
        if self._ignore_till_sync and kind not in b"SX":  # Sync or Terminate
            return b""
        handler = self._HANDLERS.get(kind)
        if handler is None:
            raise NotModelled(
                f'The message "{kind.decode()}" of PostgreSQL\'s protocol, such as '
                f"for COPY, is not modelled."
            )
        response = handler(self, body)
        self._ignore_till_sync = self._ignore_till_sync or (
            kind in _EXTENDED_QUERY_MESSAGES and response[:1] == b"E"  # ErrorResponse
        )
        return response

    def _terminate(self, _: bytes) -> bytes:
        """Close the session and roll back its open transaction."""
        self.closed = True
        if self._transaction_status == IN_TRANSACTION:  # a failed transaction holds no locks
            self._execute_as_step("ROLLBACK", (), self._client, "ROLLBACK (its connection ends)")
        return b""

    def _query(self, body: bytes) -> bytes:
        """Handle a simple Query message, and return everything up to ReadyForQuery."""
        query = parse(body.rstrip(b"\0").decode(), POSTGRESQL)
        if not query.tokens:
            return message(b"I") + self._ready_for_query()  # EmptyQueryResponse
        if query.contains(";"):
            return self._run_batch(query.parts) + self._ready_for_query()
        return self._run_simple(query.text) + self._ready_for_query()

    def _run_simple(self, sql: str) -> bytes:
        prepared = PreparedStatement(*_to_qmark_style(sql), (), ())
        parameter_status, result = self._run(Portal(prepared, (), (), 0))
        if isinstance(result, Reply):
            header = row_description(result.columns, 0) if result.columns else b""
            result = header + result.messages
        return result + parameter_status

    def _run_batch(self, statements: tuple[Statement, ...]) -> bytes:
        """Run statements up to the first error, in an implicit transaction if none is open."""
        needs_steps = not all(
            changes_session_setting(statement) or touches_no_rows(statement, self._metadata.tables)
            for statement in statements
        )
        responses, before, implicit, failed = [], self._client, False, False
        for statement in statements:
            begins = statement.verb in ("BEGIN", "START")
            if needs_steps and self._transaction_status == IDLE and not begins:
                self._execute_as_step("BEGIN", (), self._client, "BEGIN (implicit)")
                implicit = True
            if implicit and statement.is_exactly("begin", "start transaction"):
                responses.append(command_complete("BEGIN"))
            else:
                responses.append(self._run_simple(statement.text))
            implicit = implicit and not begins and self._transaction_status != IDLE
            if failed := responses[-1][:1] == b"E":  # ErrorResponse
                break
        if implicit:
            # The client must see a failed commit, but no CommandComplete for it.
            end = PreparedStatement("ROLLBACK" if failed else "COMMIT", (), (), ())
            parameter_status, result = self._run(Portal(end, (), (), 0))
            responses += [result.error if isinstance(result, Reply) else result, parameter_status]
        elif failed and not needs_steps:
            responses.append(self._use_settings(before))
        return b"".join(responses)

    def _parse(self, body: bytes) -> bytes:
        name, sql, rest = body.split(b"\0", 2)
        qmark_sql, parameter_indexes = _to_qmark_style(sql.decode())
        declared_types = struct.unpack(f">{len(rest[2:]) // 4}I", rest[2:])
        types = tuple(
            declared_types[index] if index < len(declared_types) else 0
            for index in parameter_indexes
        )
        response = self._metadata.prepare(self._uncommitted or self._client, qmark_sql, types)
        if isinstance(response, bytes):
            self._record_rejection(parse(qmark_sql, POSTGRESQL), error_to_resp(response))
            return response
        self._prepared[name] = PreparedStatement(qmark_sql, parameter_indexes, *response)
        return message(b"1")  # ParseComplete

    def _bind(self, body: bytes) -> bytes:
        portal, name, rest = body.split(b"\0", 2)
        prepared, offset = self._describe_fetch(self._prepared[name]), 0

        def read_format_codes() -> tuple[int, ...]:
            nonlocal offset
            (count,) = struct.unpack_from(">H", rest, offset)
            offset += 2 + 2 * count
            return struct.unpack_from(f">{count}H", rest, offset - 2 * count)

        formats = read_format_codes()
        raw: list[bytes | None] = []
        (count,), offset = struct.unpack_from(">H", rest, offset), offset + 2
        for _ in range(count):
            (size,), offset = struct.unpack_from(">i", rest, offset), offset + 4
            raw.append(None if size < 0 else rest[offset : offset + size])
            offset += max(size, 0)
        result_formats = {*read_format_codes()} or {0}
        if len(result_formats) > 1:
            raise NotModelled(
                f'"{prepared.sql}": mixed binary and text result columns are not modelled.'
            )
        parameter_formats = formats if len(formats) > 1 else (*formats, 0)[:1] * count
        parameter_indexes = prepared.parameter_indexes
        values = tuple(
            parameter(raw[index], type_oid, parameter_formats[index])
            for index, type_oid in zip(parameter_indexes, prepared.types, strict=True)
        )
        # A binary parameter stays binary only if it was not decoded to a Python value.
        remaining_formats = tuple(
            int(isinstance(value, bytes) and parameter_formats[index] > 0)
            for index, value in zip(parameter_indexes, values, strict=True)
        )
        self._portals[portal] = Portal(prepared, values, remaining_formats, result_formats.pop())
        return message(b"2")  # BindComplete

    def _describe(self, body: bytes) -> bytes:
        name = body[1:].rstrip(b"\0")
        if body[:1] == b"P" and name.decode() in self._cursors:  # a cursor is also a portal
            return row_description(self._cursors.columns(name.decode()), 0)
        if body[:1] == b"P":
            portal = self._portals[name]
            return row_description(portal.prepared.columns, portal.result_format)
        prepared = self._describe_fetch(self._prepared[name])
        declared_types = dict(zip(prepared.parameter_indexes, prepared.types, strict=True))
        type_oids = [
            declared_types.get(index, TEXTOID)
            for index in range(max(declared_types, default=-1) + 1)
        ]
        parameter_description = struct.pack(f">H{len(type_oids)}I", len(type_oids), *type_oids)
        return message(b"t", parameter_description) + row_description(prepared.columns, 0)

    def _execute(self, body: bytes) -> bytes:
        name, _, max_rows = body.partition(b"\0")
        portal, limit = self._portals[name], int.from_bytes(max_rows, "big")
        parameter_status, result = self._run(portal)
        if not isinstance(result, Reply):
            return result + parameter_status
        if 0 < limit < len(result.rows):
            raise NotModelled(
                f'"{portal.prepared.sql}": fetching a result in batches is not modelled.'
            )
        return result.messages + parameter_status

    def _close(self, body: bytes) -> bytes:
        (self._portals if body[:1] == b"P" else self._prepared).pop(body[1:].rstrip(b"\0"), None)
        return message(b"3")  # CloseComplete

    def _flush(self, _: bytes) -> bytes:
        return b""

    _HANDLERS: ClassVar[dict[bytes, Callable[[Proxy, bytes], bytes]]] = {
        b"Q": _query,
        b"P": _parse,
        b"B": _bind,
        b"D": _describe,
        b"E": _execute,
        b"C": _close,
        b"S": _ready_for_query,
        b"H": _flush,
        b"X": _terminate,
    }

    # -- statements ------------------------------------------------------------------------------

    def _run(self, portal: Portal) -> tuple[bytes, Reply | bytes]:
        """Execute a statement, as a step unless it accesses no rows.

        Return the ParameterStatus messages for any changed settings, and the result.
        """
        prepared = portal.prepared
        sql, statement = prepared.sql, parse(prepared.sql, POSTGRESQL)
        client = self._client._replace(
            types=prepared.types,
            parameter_formats=portal.parameter_formats,
            binary=portal.result_format,
        )
        if (
            statement.is_exactly("commit", "rollback", "end", "abort")
            and self._transaction_status == IDLE
        ):
            return b"", command_complete(
                "COMMIT" if statement.is_exactly("commit", "end") else "ROLLBACK"
            )
        if statement.verb == "DEALLOCATE":
            self._prepared.pop(statement.tokens[-1].text.strip('"').encode(), None)
            return b"", command_complete("DEALLOCATE")
        if self._is_cursor_statement(statement):
            run = self._declare if statement.verb == "DECLARE" else self._use_cursor
            return b"", run(statement, portal.values, client)
        self._cursors.observe(statement, portal.values)
        if changes_session_setting(statement, portal.values):
            return self._set(statement, portal.values, client)
        if self._is_metadata_query(statement):
            reply = self._metadata.reply_to(client, sql, portal.values)
            self._record_rejection(statement, reply)
            return b"", reply
        return self._run_scheduled(statement, portal.values, client)

    def _run_scheduled(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> tuple[bytes, Reply | bytes]:
        """Run a step. If it commits the transaction, adopt the settings that were made in it."""
        sql = statement.text
        if self._uncommitted and statement.verb == "ROLLBACK" and statement.contains("to"):
            raise NotModelled(
                f'"{sql}" after a session-level SET in the same transaction is not modelled. '
                "Write SET LOCAL, or set it before the transaction."
            )
        result = self._execute_as_step(sql, values, client)
        if self._uncommitted and self._transaction_status == IDLE:
            settings, self._uncommitted = self._uncommitted, None
            if isinstance(result, Reply) and result.tag == b"COMMIT":
                return self._use_settings(settings), result
        return b"", result

    def _is_cursor_statement(self, statement: Statement) -> bool:
        return statement.verb == "DECLARE" or statement.verb in CURSOR_VERBS

    def _declare(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> Reply | bytes:
        """Run a cursor's query and keep its rows. See `postgresql_cursors` for why that is safe."""
        declaration = Declaration.of(statement)
        is_lazy = self._transaction_status == IN_TRANSACTION
        if self._transaction_status == IDLE and not declaration.holds:
            return error("25P01", "DECLARE CURSOR can only be used in transaction blocks")
        if declaration.name in self._cursors:
            raise refusal(statement, "declaring a cursor that is already open")
        if is_lazy and declaration.depends_on_fetch_time:
            raise refusal(statement, "a cursor that calls a volatile function in a transaction")
        settings = f"{self._metadata.isolation} {client.settings}".lower()
        if is_lazy and (self._cursors.may_be_serializable or "serializable" in settings):
            raise refusal(statement, "a cursor in a session that uses SERIALIZABLE")
        query = declaration.query
        result = self._execute_as_step(
            query.text, values, client, f"DECLARE cursor FOR {query.display(values)}"
        )
        if not isinstance(result, Reply):  # a lock timeout or a deadlock, as on DECLARE itself
            return result
        if not result.error:
            self._cursors.add(declaration, result, in_transaction=is_lazy)
            return result.replace_result(result, columns=(), rows=(), tag=b"DECLARE CURSOR")
        failure = SqlError.from_reply(result)
        if is_lazy and not failure.sqlstate.startswith("42"):  # class 42 precedes execution
            raise refusal(statement, f"a cursor whose query fails ({failure.message})")
        return result

    def _use_cursor(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> Reply | bytes:
        """Run FETCH, MOVE or CLOSE. It is a step, because it can fail like any other statement."""
        # The step omits the name, which can vary between runs. Django's contains a thread ID.
        end = len(statement.tokens)
        reply = self._execute_as_step(statement.rewrite([(end - 1, end, "cursor")]), (), client)
        if not isinstance(reply, Reply) or reply.error:
            return reply
        if statement.verb == "CLOSE":
            self._cursors.close(statement)
            tag = b"CLOSE CURSOR ALL" if statement.is_exactly("close all") else b"CLOSE CURSOR"
            return reply.replace_result(reply, tag=tag)
        cursor = self._cursors.used_by(statement)
        rows = cursor.advance(statement)
        tag = f"{statement.verb} {len(rows)}".encode()
        if statement.verb == "MOVE":
            return reply.replace_result(reply, tag=tag)
        if client.binary != cursor.result.binary:
            raise refusal(statement, "fetching in another format than that of DECLARE")
        return reply.replace_result(reply, columns=cursor.result.columns, rows=rows, tag=tag)

    def _describe_fetch(self, prepared: PreparedStatement) -> PreparedStatement:
        """Give a FETCH the columns of its cursor, which the metadata connection does not have."""
        statement = parse(prepared.sql, POSTGRESQL)
        if statement.verb != "FETCH" or not self._is_cursor_statement(statement):
            return prepared
        return prepared._replace(columns=self._cursors.used_by(statement).result.columns)

    def _is_metadata_query(self, statement: Statement) -> bool:
        reads_setting = statement.verb == "SHOW" or "current_setting" in statement.functions
        if self._transaction_status == FAILED or (
            reads_setting and self._transaction_status != IDLE
        ):
            return False
        return touches_no_rows(statement, self._metadata.tables)

    def _set(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> tuple[bytes, Reply | bytes]:
        """Change a session setting. In a transaction, this is a step that can be rolled back."""
        latest = client._replace(settings=(self._uncommitted or client).settings)
        result, updated = self._metadata.set(latest, statement.text, values)
        if self._transaction_status != IDLE:
            self._uncommitted = updated
            return b"", self._execute_as_step(statement.text, values, client)
        self._record_rejection(statement, result)
        return b"" if result.error else self._use_settings(updated), result

    def _use_settings(self, client: ClientSettings) -> bytes:
        """Adopt session settings, and return a ParameterStatus message for each change."""
        before, self._client = self._metadata.parameter_statuses(self._client), client
        return self._changed_parameters(before)

    def _changed_parameters(self, before: dict[str, str]) -> bytes:
        return b"".join(
            message(b"S", cstring(name), cstring(value))
            for name, value in self._metadata.parameter_statuses(self._client).items()
            if before.get(name) != value
        )

    def _execute_as_step(
        self, sql: str, values: tuple[Any, ...], client: ClientSettings, display_text: str = ""
    ) -> Reply | bytes:
        """Suspend until the search executes the statement, then update the transaction status."""
        reply = self._request_reply(parse(sql, POSTGRESQL), values, client.encoded, display_text)
        if isinstance(reply, Reply):
            self._transaction_status = reply.state
            if reply.holds_locks is not None:
                self.holds_session_lock = reply.holds_locks
            if reply.state == IDLE:
                self._cursors.end_transaction(committed=reply.tag == b"COMMIT")
            return reply
        self.closed = self.closed or reply == TERMINATED
        # The error comes from the checker, for example a lock timeout, and aborts the transaction.
        ended = self._transaction_status == IDLE or parse(sql, POSTGRESQL).verb in ("COMMIT", "END")
        self._transaction_status = IDLE if ended else FAILED
        if ended:
            self._cursors.end_transaction(committed=False)
        return error_from_resp(reply)


def _to_qmark_style(sql: str) -> tuple[str, tuple[int, ...]]:
    """Replace each $n by "?". Return the new SQL and the parameter index of each "?".

    >>> _to_qmark_style("SELECT $2, '$1' WHERE a = $1 AND b = $2")
    ("SELECT ?, '$1' WHERE a = ? AND b = ?", (1, 0, 1))
    """
    statement = parse(sql, POSTGRESQL)
    if statement.placeholders:
        raise NotModelled(f'"{sql}": the operator ? is not modelled. Write jsonb_exists().')
    positions = {
        index: int(token.text[1:]) - 1
        for index, token in enumerate(statement.tokens)
        if token.kind is Kind.NUMBERED_PLACEHOLDER
    }
    qmark_sql = statement.rewrite((index, index + 1, "?") for index in positions)
    return qmark_sql, tuple(positions.values())
