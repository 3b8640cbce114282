"""The server side of the MySQL client/server protocol, for one connection of a program.

A statement that reads or writes rows becomes a step of the schedule. The handshake, session
settings, statement preparation and metadata queries cannot affect other workers, so they are
answered immediately. This assumes that the schema does not change during a search.
"""

import struct
from collections.abc import Callable, Iterator, Sequence
from typing import Any, ClassVar

from pymysql.constants import CLIENT, COMMAND, FIELD_TYPE, SERVER_STATUS
from pymysql.protocol import MysqlPacket

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.rejections import Rejection
from locklab.engine.model.sql_errors import SqlError
from locklab.programs.proxies.sql_proxy import SqlProxy
from locklab.sql import Statement, parse
from locklab.stores.mysql import protocol
from locklab.stores.mysql.client_settings import ClientSettings
from locklab.stores.mysql.dialect import DDL_VERBS, begin_with, transaction_characteristics
from locklab.stores.mysql.metadata import MetadataConnection, touches_no_rows
from locklab.stores.mysql.protocol import AUTOCOMMIT, IN_TRANSACTION, Packets, Reply
from locklab.stores.mysql.session_state import SessionState
from locklab.stores.mysql.store import SERVER_GONE
from locklab.stores.mysql.uuids import may_use_default

#: TLS, compression and LOAD DATA LOCAL are not offered.
_SERVER_CAPABILITIES = (
    CLIENT.CAPABILITIES
    | CLIENT.FOUND_ROWS
    | CLIENT.CONNECT_WITH_DB
    | CLIENT.IGNORE_SPACE
    | CLIENT.INTERACTIVE
    | CLIENT.MULTI_STATEMENTS
    | CLIENT.PS_MULTI_RESULTS
)
#: Client capabilities that change a statement's result and must be passed to the real server.
_RESULT_AFFECTING_FLAGS = CLIENT.FOUND_ROWS | CLIENT.IGNORE_SPACE
_UTF8MB4_GENERAL_CI = 45
_AUTH_PLUGIN_DATA = b"any password is right"[:20]
_PARAMETER_UNSIGNED = 0x80
_TRANSACTION_VERBS = {"COMMIT", "ROLLBACK", "BEGIN", "START"}
_CR_SSL_CONNECTION_ERROR = 2026
_TRANSACTION_IN_PROGRESS = protocol.err_packet(
    1568, "25001", "Transaction characteristics can't be changed while a transaction is in progress"
)
_MYSQL_OPTION_MULTI_STATEMENTS_ON = b"\0\0"
COM_RESET_CONNECTION = 0x1F
#: SSLRequest, GSSENCRequest and protocol 3.0: how a PostgreSQL client opens a connection.
_POSTGRESQL_STARTUP_CODES = {b"\x04\xd2\x16\x2f", b"\x04\xd2\x16\x30", b"\x00\x03\x00\x00"}
_COMMAND_NAMES = {number: name for name, number in vars(COMMAND).items() if isinstance(number, int)}


class PreparedStatement:
    """The state of a server-side prepared statement.

    Attributes:
        types: the parameter types that the client last sent, two bytes each.
        long_data: values received through COM_STMT_SEND_LONG_DATA, by parameter index.
    """

    def __init__(self, sql: bytes, parameter_count: int) -> None:
        self.sql = sql
        self.parameter_count = parameter_count
        self.types: bytes = b""
        self.long_data: dict[int, bytes] = {}


class Proxy(SqlProxy):
    """Serves one MySQL connection.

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
        self._client: ClientSettings | None = None  # the session settings; None until the login
        self._initial_client = ClientSettings()  # restored by COM_RESET_CONNECTION
        self._status = AUTOCOMMIT
        self._next_transaction: dict[str, str] = {}  # from SET TRANSACTION
        self._state = SessionState()
        self._uuid_statements = 0
        self._multi_statements = False
        self._prepared: dict[int, PreparedStatement] = {}

    @property
    def in_transaction(self) -> bool:
        return bool(self._status & IN_TRANSACTION)

    # -- packet framing ---------------------------------------------------------------------------

    def respond(self, data: bytes) -> bytes:
        """Handle every complete packet and return the bytes to send back.

        Raises:
            ConnectionError: if the schedule loses a request or its reply.
        """
        self.feed(data)
        if not data:  # a new connection, on which the server sends the first packet
            return protocol.frame_packets([self._handshake()], 0)
        if self._client is None and self._buffer[4:8] in _POSTGRESQL_STARTUP_CODES:
            raise NotModelled(
                "The program uses the PostgreSQL protocol, but its database is MySQL or MariaDB. "
                "To use PostgreSQL, add --dialect postgresql."
            )
        responses = []
        for sequence_id, packet in self._take_packets():
            if self._client is None:
                responses.append(
                    protocol.frame_packets(self._accept_login(packet), sequence_id + 1)
                )
            else:
                responses.append(protocol.frame_packets(self._dispatch(packet)))
        return b"".join(responses)

    def _take_packets(self) -> Iterator[tuple[int, bytes]]:
        """Remove each complete packet from the buffer, and yield its sequence ID and payload."""
        while len(self._buffer) >= 4:
            end = 4 + int.from_bytes(self._buffer[:3], "little")
            if len(self._buffer) < end:
                return
            sequence_id, packet, self._buffer = (
                self._buffer[3],
                self._buffer[4:end],
                self._buffer[end:],
            )
            if len(packet) == (1 << 24) - 1:
                raise NotModelled("A statement of 16 MB or more is not modelled.")
            yield sequence_id, packet

    # -- connection phase -------------------------------------------------------------------------

    def _handshake(self) -> bytes:
        """Build the HandshakeV10 packet. The client's credentials are never checked."""
        return (
            b"\x0a"  # protocol version
            + self._metadata.version.encode()
            + b"\0"
            + struct.pack("<I", 1)  # connection ID
            + _AUTH_PLUGIN_DATA[:8]
            + b"\0"
            + struct.pack(
                "<HBHHB",
                _SERVER_CAPABILITIES & 0xFFFF,
                _UTF8MB4_GENERAL_CI,
                AUTOCOMMIT,
                _SERVER_CAPABILITIES >> 16,
                len(_AUTH_PLUGIN_DATA) + 1,
            )
            + bytes(10)  # reserved
            + _AUTH_PLUGIN_DATA[8:]
            + b"\0mysql_native_password\0"
        )

    def _accept_login(self, packet: bytes) -> Packets:
        flags, _, collation_id = struct.unpack_from("<IIB", packet)
        if flags & (CLIENT.SSL | CLIENT.COMPRESS):
            feature = "TLS" if flags & CLIENT.SSL else "compression"
            return (
                protocol.err_packet(
                    _CR_SSL_CONNECTION_ERROR,
                    "HY000",
                    f"Lock Lab does not support {feature}. Connect without it.",
                ),
            )
        self._multi_statements = bool(flags & CLIENT.MULTI_STATEMENTS)
        self._database = _initial_database(packet, flags)
        setting = self._metadata.collation(collation_id)
        _, self._client = self._metadata.set(
            ClientSettings(flags & _RESULT_AFFECTING_FLAGS), setting
        )
        self._initial_client = self._client
        return (protocol.ok_packet(self._status),)

    # -- command phase ----------------------------------------------------------------------------

    def _dispatch(self, packet: bytes) -> Packets:
        """Return the response to one command. Some commands have an empty response."""
        handler = self._HANDLERS.get(packet[0])
        if handler is None:
            name = _COMMAND_NAMES.get(packet[0], str(packet[0]))
            raise NotModelled(f"{name} of MySQL's protocol is not modelled.")
        return handler(self, packet[1:])

    def _ok(self, payload: bytes) -> Packets:
        return (protocol.ok_packet(self._status),)

    def _init_db(self, name: bytes) -> Packets:
        self._database = name.decode(errors="replace")
        return self._ok(b"")

    def _set_option(self, payload: bytes) -> Packets:
        self._multi_statements = payload == _MYSQL_OPTION_MULTI_STATEMENTS_ON
        return (protocol.eof_packet(self._status),)

    def _quit(self, payload: bytes) -> Packets:
        self.closed = True
        self._end_session()
        return ()

    def _reset(self, payload: bytes) -> Packets:
        self._end_session()
        self._client, self._status, self._state = self._initial_client, AUTOCOMMIT, SessionState()
        self._prepared, self._next_transaction = {}, {}
        return self._ok(payload)

    def _end_session(self) -> None:
        """Roll back and release named locks, as the server does when a session ends."""
        statements = ["ROLLBACK"] if self._status & IN_TRANSACTION else []
        if self._state.holds_named_locks:
            statements.append("DO RELEASE_ALL_LOCKS()")
        for sql in statements:
            self._execute_as_step(sql, (), self._settings, f"{sql} (its connection ends)")

    @property
    def _settings(self) -> ClientSettings:
        assert self._client is not None
        return self._client

    def _query(self, text: bytes) -> Packets:
        """Handle COM_QUERY, a statement in the text protocol."""
        client = self._settings
        try:
            sql = text.decode()
        except UnicodeDecodeError:
            sql, client = text.decode("latin-1"), client._replace(raw=True)
        statement = parse(sql, client.dialect)
        is_batch = self._multi_statements and statement.contains(";")
        if is_batch and all(part.verb == "SET" for part in statement.parts):
            return self._run_batch(statement.parts, client)
        return self._run(sql, (), client)

    def _run_batch(self, statements: Sequence[Statement], client: ClientSettings) -> Packets:
        """Return one result for each part of a multi-statement query, up to the first error."""
        results: Packets = ()
        for statement in statements[:-1]:
            response = self._run(statement.text, (), client)
            if response[0][0] == protocol.ERROR:
                return results + response
            status = self._status | SERVER_STATUS.SERVER_MORE_RESULTS_EXISTS
            results += protocol.with_status(response, status)
        return results + self._run(statements[-1].text, (), client)

    def _set(self, sql: str) -> Packets:
        """Apply a SET statement. It takes a step only if enabling autocommit causes a COMMIT."""
        if characteristics := transaction_characteristics(parse(sql, self._settings.dialect)):
            if self._status & IN_TRANSACTION:
                return (_TRANSACTION_IN_PROGRESS,)
            self._next_transaction |= characteristics
            return (protocol.ok_packet(self._status),)
        response, updated_client = self._metadata.set(self._settings, sql)
        self._check_metadata_reply(sql, response)
        if response[0][0] == protocol.ERROR:
            return response
        status = protocol.status(response)
        if status & AUTOCOMMIT and not self._status & AUTOCOMMIT and self._status & IN_TRANSACTION:
            commit_response = self._execute_as_step("COMMIT", (), self._settings, f"COMMIT ({sql})")
            if commit_response[0][0] == protocol.ERROR:
                return commit_response
        self._client = updated_client
        self._status = self._status & ~AUTOCOMMIT | status & AUTOCOMMIT
        return protocol.with_status(response, self._status)

    def _run(self, sql: str, values: tuple[Any, ...], client: ClientSettings) -> Packets:
        """Execute a statement, as a step unless it accesses no rows."""
        original = parse(sql, client.dialect)
        self._reject_unsupported(original)
        statement = parse(self._state.substitute(original), client.dialect)
        response = self._run_immediately(statement, values, client)
        if response is None:
            response = self._schedule(statement, values, client)
        else:
            self._state.record_response(statement, response)
        return protocol.restore_column_names(response, statement.text, original)

    def _run_immediately(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> Packets | None:
        """Answer a statement that other workers cannot observe. Return None for any other."""
        if statement.verb == "SET" and not values:
            return self._set(statement.text)
        if statement.verb == "USE":
            name = "".join(token.text for token in statement.tokens[1:])
            return self._init_db(name.strip('`";').encode())
        if statement.is_exactly("commit", "rollback") and not self._status & IN_TRANSACTION:
            self._next_transaction = {}
            return self._ok(b"")
        if not touches_no_rows(statement, self._metadata.tables):
            return None
        response = self._metadata.reply_to(client, statement.text, values)
        self._check_metadata_reply(statement.text, response)
        return protocol.with_status(response, self._status)

    def _schedule(
        self, statement: Statement, values: tuple[Any, ...], client: ClientSettings
    ) -> Packets:
        """Execute a statement as a step, starting a transaction first if it implies one."""
        sql, verb = statement.text, statement.verb
        characteristics, self._next_transaction = self._next_transaction, {}
        if characteristics and verb in ("BEGIN", "START"):
            sql = begin_with(characteristics, sql)
        elif characteristics:
            self._execute_as_step(begin_with(characteristics, "BEGIN"), (), self._settings)
        elif not self._status & (AUTOCOMMIT | IN_TRANSACTION) and verb not in _TRANSACTION_VERBS:
            client = client._replace(starts_transaction=True)
            self._status |= IN_TRANSACTION  # even if the statement times out
        if "uuid" in statement.functions or may_use_default(statement, self._metadata.uuid_tables):
            self._uuid_statements += 1
            client = client._replace(uuid_seed=f"{self._session}/{self._uuid_statements}")
        return self._execute_as_step(sql, values, client)

    def _check_metadata_reply(self, sql: str, response: Packets) -> None:
        if response[0][0] == protocol.ERROR:
            statement = parse(sql, self._settings.dialect)
            self._record_rejection(statement, protocol.error_to_resp(response[0]))

    def _reject_unsupported(self, statement: Statement) -> None:
        """Raise NotModelled for valid SQL that the checker does not support in programs."""
        reason = ""
        if statement.contains(";"):
            reason = "multi-statement queries are not modelled. Send each statement separately"
        elif statement.verb in DDL_VERBS - {"TRUNCATE"}:
            reason = "schema changes are not modelled. Create the final tables in the --sql file"
        elif self._next_transaction and not (
            statement.verb in _TRANSACTION_VERBS
            or transaction_characteristics(statement)
            or (statement.access.tables and not self._status & AUTOCOMMIT)  # implies BEGIN
        ):
            reason = "after SET TRANSACTION, only BEGIN is modelled"
        if reason:
            raise NotModelled(f'"{statement.text}": {reason}.')

    def _execute_as_step(
        self, sql: str, values: tuple[Any, ...], client: ClientSettings, display_text: str = ""
    ) -> Packets:
        """Suspend until the search executes the statement, then update the session status."""
        statement = parse(sql, client.dialect)
        reply = self._request_reply(statement, values, client.encoded, display_text)
        if reply == SERVER_GONE:
            raise ConnectionError
        packets = reply.packets if isinstance(reply, Reply) else _error_packets(reply)
        self._state.record_response(statement, packets)
        if isinstance(reply, Reply):
            self._status = reply.state & ~AUTOCOMMIT | self._status & AUTOCOMMIT
            self._state.apply(reply.changes)
            self.holds_session_lock = self._state.holds_named_locks
        return packets

    # -- prepared statements ---------------------------------------------------------------------

    def _stmt_prepare(self, text: bytes) -> Packets:
        response = self._metadata.prepare(self._settings, text)
        self._check_metadata_reply(text.decode(errors="replace"), response)
        if response[0][0] == protocol.ERROR:
            return response
        statement_id = max(self._prepared, default=0) + 1
        self._prepared[statement_id] = PreparedStatement(
            text, int.from_bytes(response[0][7:9], "little")
        )
        prepare_ok = response[0][:1] + statement_id.to_bytes(4, "little") + response[0][5:]
        return (prepare_ok, *protocol.with_status(response[1:], self._status))

    def _stmt_close(self, payload: bytes) -> Packets:
        self._prepared.pop(int.from_bytes(payload[:4], "little"), None)
        return ()

    def _stmt_send_long_data(self, payload: bytes) -> Packets:
        """Append a chunk to a parameter's value."""
        long_data, index = (
            self._statement(payload).long_data,
            int.from_bytes(payload[4:6], "little"),
        )
        long_data[index] = long_data.get(index, b"") + payload[6:]
        return ()

    def _stmt_reset(self, payload: bytes) -> Packets:
        self._statement(payload).long_data = {}
        return self._ok(payload)

    def _statement(self, payload: bytes) -> PreparedStatement:
        return self._prepared[int.from_bytes(payload[:4], "little")]

    def _stmt_execute(self, payload: bytes) -> Packets:
        prepared = self._statement(payload)
        sql = prepared.sql.decode()
        # The first 9 bytes are the statement ID, the flags and the iteration count.
        values = (
            tuple(_decode_parameters(prepared, payload[9:])) if prepared.parameter_count else ()
        )
        prepared.long_data = {}
        return self._run(sql, values, self._settings._replace(prepared=True))

    _HANDLERS: ClassVar[dict[int, Callable[[Proxy, bytes], Packets]]] = {
        COMMAND.COM_QUERY: _query,
        COMMAND.COM_PING: _ok,
        COMMAND.COM_INIT_DB: _init_db,
        COMMAND.COM_SET_OPTION: _set_option,
        COMMAND.COM_QUIT: _quit,
        COM_RESET_CONNECTION: _reset,
        COMMAND.COM_STMT_PREPARE: _stmt_prepare,
        COMMAND.COM_STMT_EXECUTE: _stmt_execute,
        COMMAND.COM_STMT_SEND_LONG_DATA: _stmt_send_long_data,
        COMMAND.COM_STMT_RESET: _stmt_reset,
        COMMAND.COM_STMT_CLOSE: _stmt_close,
    }


def _initial_database(login: bytes, flags: int) -> str:
    """Return the database that a HandshakeResponse41 packet names, or ""."""
    if not flags & CLIENT.CONNECT_WITH_DB:
        return ""
    _user, _, rest = login[32:].partition(b"\0")  # after the flags, the collation and a filler
    packet = MysqlPacket(rest, "utf-8")
    packet.read_length_coded_string()  # the password's hash
    return str(packet.read_all().partition(b"\0")[0].decode(errors="replace"))


def _decode_parameters(prepared: PreparedStatement, data: bytes) -> Iterator[Any]:
    """Decode the parameter values of a COM_STMT_EXECUTE packet."""
    size = (prepared.parameter_count + 7) // 8
    null_bitmap = int.from_bytes(data[:size], "little")
    packet = MysqlPacket(data[size:], "utf-8")
    if packet.read_uint8():  # new_params_bound_flag
        prepared.types = packet.read(2 * prepared.parameter_count)
    for index in range(prepared.parameter_count):
        field_type, flags = prepared.types[2 * index : 2 * index + 2]
        if null_bitmap >> index & 1:
            yield None
        elif index in prepared.long_data:
            yield prepared.long_data[index]
        else:
            yield _decode_parameter(packet, field_type, bool(flags & _PARAMETER_UNSIGNED))


def _decode_parameter(packet: MysqlPacket, field_type: int, unsigned: bool) -> Any:
    column = protocol.Column(field_type, unsigned, binary=False)
    value = protocol.read_binary_value(packet, column)
    if not isinstance(value, bytes) or field_type in range(
        FIELD_TYPE.TINY_BLOB, FIELD_TYPE.BLOB + 1
    ):
        return value
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value


def _error_packets(reply: bytes) -> Packets:
    """Convert an error generated by the checker, such as a lock wait timeout, to an ERR packet."""
    error = SqlError.from_reply(reply)
    return (protocol.err_packet(int(error.number), error.sqlstate, error.message),)
