"""Build messages of PostgreSQL's frontend/backend protocol from libpq results.

External programs receive the server's original columns, values, command tags and errors. Invariants
and traces see the same reply in RESP, the Redis protocol, which all stores use.
"""

import struct
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from psycopg.pq import DiagnosticField, ExecStatus
from psycopg.pq.abc import PGresult

from locklab.engine.model.commands import ServerReply
from locklab.engine.model.sql_errors import SqlError
from locklab.stores.sql_commands import encode_error

# Type OIDs from pg_type.
BOOL = 16
BYTEA = 17
INT8 = 20
INT2 = 21
INT4 = 23
OID = 26
FLOAT4 = 700
FLOAT8 = 701
NUMERIC = 1700
_TEXT_TYPES = {18, 19, 25, 114, 1042, 1043, 2950}  # char, name, text, json, bpchar, varchar, uuid
_BINARY_FORMATS = {
    INT8: ">q",
    INT2: ">h",
    INT4: ">i",
    OID: ">I",
    FLOAT4: ">f",
    FLOAT8: ">d",
    BOOL: ">?",
}
#: The field codes of an ErrorResponse.
_ERROR_FIELDS = {
    b"S": DiagnosticField.SEVERITY,
    b"V": DiagnosticField.SEVERITY_NONLOCALIZED,
    b"C": DiagnosticField.SQLSTATE,
    b"M": DiagnosticField.MESSAGE_PRIMARY,
    b"D": DiagnosticField.MESSAGE_DETAIL,
    b"H": DiagnosticField.MESSAGE_HINT,
    b"P": DiagnosticField.STATEMENT_POSITION,
    b"W": DiagnosticField.CONTEXT,
    b"s": DiagnosticField.SCHEMA_NAME,
    b"t": DiagnosticField.TABLE_NAME,
    b"c": DiagnosticField.COLUMN_NAME,
    b"d": DiagnosticField.DATATYPE_NAME,
    b"n": DiagnosticField.CONSTRAINT_NAME,
}

Row = tuple[bytes | None, ...]


def message(kind: bytes, *parts: bytes) -> bytes:
    """Frame a message with its type byte and length."""
    body = b"".join(parts)
    return kind + struct.pack(">I", len(body) + 4) + body


def cstring(value: str | bytes) -> bytes:
    """Encode a null-terminated string."""
    return (value.encode() if isinstance(value, str) else value) + b"\0"


class Column(NamedTuple):
    """One field of a RowDescription. `table` and `kind` are the OIDs of its table and type."""

    name: bytes
    table: int
    position: int
    kind: int
    size: int
    modifier: int

    def encode(self, binary: int) -> bytes:
        return cstring(self.name) + struct.pack(">IhIhih", *self[1:], binary)


def result_columns(result: PGresult) -> tuple[Column, ...]:
    """Return the columns of a result or of a described statement."""
    return tuple(
        Column(
            result.fname(position) or b"",
            result.ftable(position),
            result.ftablecol(position),
            result.ftype(position),
            result.fsize(position),
            result.fmod(position),
        )
        for position in range(result.nfields)
    )


def row_description(columns: Sequence[Column], binary: int) -> bytes:
    """Build a RowDescription, or NoData if there are no columns."""
    if not columns:
        return message(b"n")
    parts = (column.encode(binary) for column in columns)
    return message(b"T", struct.pack(">h", len(columns)), *parts)


def error_from_result(result: PGresult) -> bytes:
    """Build an ErrorResponse from a failed result."""
    fields = ((code, result.error_field(field)) for code, field in _ERROR_FIELDS.items())
    return message(b"E", *(code + cstring(value) for code, value in fields if value), b"\0")


def error(state: str, description: str) -> bytes:
    """Build an ErrorResponse from an SQLSTATE and a description."""
    return message(b"E", b"SERROR\0VERROR\0C", cstring(state), b"M", cstring(description), b"\0")


class Reply(ServerReply):
    """A RESP reply that also carries the server's complete result.

    Attributes:
        columns, rows: empty if the statement returns no result set.
        tag: the command tag, such as "UPDATE 1". Empty after an error.
        error: the encoded ErrorResponse, if any.
        state: the transaction status afterwards: I (idle), T (in a transaction) or E (failed).
        binary: whether the values use the binary format.
        holds_locks: whether the session has a transaction or an advisory lock afterwards, if known.
    """

    columns: tuple[Column, ...]
    rows: tuple[Row, ...]
    tag: bytes
    error: bytes
    state: bytes
    binary: int
    holds_locks: bool | None = None

    @classmethod
    def of(cls, result: PGresult, resp_reply: bytes, state: bytes, binary: int) -> Reply:
        """Build the reply from a libpq result and its RESP encoding."""
        reply = cls(resp_reply)
        reply.columns, reply.state, reply.binary = result_columns(result), state, binary
        reply.rows = tuple(
            tuple(result.get_value(row, position) for position in range(result.nfields))
            for row in range(result.ntuples)
        )
        succeeded = result.status in (
            ExecStatus.COMMAND_OK,
            ExecStatus.TUPLES_OK,
            ExecStatus.EMPTY_QUERY,
        )
        reply.tag = (
            (result.command_status or b"").replace(b"FETCH", b"SELECT") if succeeded else b""
        )
        reply.error = b"" if succeeded else error_from_result(result)
        return reply

    @property
    def _comparison_key(self) -> tuple[Any, ...]:
        return (
            self.columns,
            self.rows,
            self.tag,
            self.error,
            self.state,
            self.binary,
            self.holds_locks,
        )

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Reply) and self._comparison_key == other._comparison_key

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = bytes.__hash__

    @property
    def messages(self) -> bytes:
        """The DataRow messages and the completion message, or the ErrorResponse."""
        if self.error:
            return self.error
        rows = (
            message(b"D", struct.pack(">h", len(row)), *map(length_prefixed, row))
            for row in self.rows
        )
        return b"".join(rows) + (message(b"C", cstring(self.tag)) if self.tag else message(b"I"))

    def map_text(self, change: Callable[[bytes], bytes]) -> Reply:
        """Return the reply with `change` applied to each string value in its rows."""
        text_flags = [not self.binary or column.kind in _TEXT_TYPES for column in self.columns]
        rows = tuple(
            tuple(
                change(value) if value is not None and is_text else value
                for value, is_text in zip(row, text_flags, strict=True)
            )
            for row in self.rows
        )
        return self if rows == self.rows else self.replace_result(self, rows=rows)

    def replace_result(self, resp_reply: bytes, **attributes: Any) -> Reply:
        """Return a copy with this RESP encoding and these attributes."""
        reply = Reply(resp_reply)
        vars(reply).update(vars(self), **attributes)
        return reply


def length_prefixed(value: bytes | None) -> bytes:
    return b"\xff\xff\xff\xff" if value is None else struct.pack(">I", len(value)) + value


def binary_to_text(value: bytes | None, kind: int) -> bytes | None:
    """Convert a binary number or boolean to the text format. Leave other types unchanged."""
    if value is None or kind not in _BINARY_FORMATS:
        return value
    (number,) = struct.unpack(_BINARY_FORMATS[kind], value)
    return (b"t" if number else b"f") if kind == BOOL else str(number).encode()


def parameter(value: bytes | None, kind: int, binary: int) -> Any:
    """Decode a Bind parameter to an integer or a string if possible, otherwise to bytes."""
    data = binary_to_text(value, kind) if binary else value
    if data is None:
        return None
    if kind in (INT2, INT4, INT8) and data.lstrip(b"-").isdigit():
        return int(data)
    if binary and kind not in _TEXT_TYPES and kind not in _BINARY_FORMATS:
        return data
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data


def command_complete(tag: str) -> bytes:
    """Build a CommandComplete message."""
    return message(b"C", cstring(tag))


def error_to_resp(response: bytes) -> bytes:
    """Convert an ErrorResponse to a RESP error."""
    fields = {field[:1]: field[1:].decode(errors="replace") for field in response[5:].split(b"\0")}
    return encode_error("Error", fields.get(b"C", ""), fields.get(b"M", ""))


def error_from_resp(reply: bytes) -> bytes:
    """Convert a RESP error from the checker, such as a lock timeout, to an ErrorResponse."""
    failure = SqlError.from_reply(reply)
    return error(failure.sqlstate, failure.message)
