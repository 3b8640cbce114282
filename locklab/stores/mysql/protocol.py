"""Read, build and rewrite packets of the MySQL client/server protocol.

External programs receive the real server's packets. Invariants and traces see the same reply in
RESP, the Redis protocol, which all stores use. Result sets are assumed to contain EOF packets (no
CLIENT_DEPRECATE_EOF). Throughout, `state` means the SERVER_STATUS flags.
"""

import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

import pymysql
from pymysql.constants import FIELD_TYPE, SERVER_STATUS
from pymysql.err import raise_mysql_exception
from pymysql.protocol import FieldDescriptorPacket, MysqlPacket

from locklab.engine.model import resp
from locklab.engine.model.commands import ServerReply
from locklab.sql import MYSQL, Statement, parse
from locklab.stores.mysql.dialect import NO_ROW_COUNT_VERBS, is_noop_write
from locklab.stores.sql_commands import encode_cell, encode_error

OK, ERROR, EOF = 0x00, 0xFF, 0xFE
_NULL_VALUE = b"\xfb"  # in a text-protocol row
IN_TRANSACTION = SERVER_STATUS.SERVER_STATUS_IN_TRANS
AUTOCOMMIT = SERVER_STATUS.SERVER_STATUS_AUTOCOMMIT

#: Column type -> `struct` format in the binary protocol, which prepared statements use.
_BINARY_FORMATS = {
    FIELD_TYPE.TINY: "<b",
    FIELD_TYPE.SHORT: "<h",
    FIELD_TYPE.YEAR: "<h",
    FIELD_TYPE.LONG: "<i",
    FIELD_TYPE.INT24: "<i",
    FIELD_TYPE.LONGLONG: "<q",
    FIELD_TYPE.FLOAT: "<f",
    FIELD_TYPE.DOUBLE: "<d",
}
_INTEGERS = {kind for kind, code in _BINARY_FORMATS.items() if code[1] in "bhiq"}
_NON_INTEGERS = {FIELD_TYPE.DECIMAL, FIELD_TYPE.NEWDECIMAL, FIELD_TYPE.FLOAT, FIELD_TYPE.DOUBLE}
_TEMPORALS = {FIELD_TYPE.DATE, FIELD_TYPE.DATETIME, FIELD_TYPE.TIMESTAMP, FIELD_TYPE.TIME}
_UNSIGNED_FLAG, _BINARY_CHARSET = 32, 63  # values in a column definition

Packets = tuple[bytes, ...]
_NO_STATEMENT = parse("", MYSQL)


class SessionChanges(NamedTuple):
    """A statement's effects on its session that the packets do not show. None means no change."""

    last_insert_id: int | None = None
    found_rows: int | None = None
    holds_named_locks: bool | None = None


class Reply(ServerReply):
    """A RESP reply that also carries the server's original packets.

    Attributes:
        packets: the payloads, without packet headers.
        state: the status flags after the statement.
        prepared: whether the rows use the binary protocol.
    """

    packets: Packets
    state: int
    prepared: bool
    changes = SessionChanges()

    @classmethod
    def of(
        cls, packets: Packets, state: int, *, prepared: bool, statement: Statement = _NO_STATEMENT
    ) -> Reply:
        """Build the reply from a statement's response packets."""
        reply = cls(_to_resp(packets, prepared, statement))
        reply.wrote = packets[0][0] == OK and _is_noop_write(packets[0], statement)
        reply.packets, reply.state, reply.prepared = packets, state, prepared
        return reply

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Reply):
            return False
        return (self.packets, self.state, self.changes) == (
            other.packets,
            other.state,
            other.changes,
        )

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = bytes.__hash__

    def map_text(self, change: Callable[[bytes], bytes]) -> Reply:
        """Return the reply with `change` applied to each string, integer and date in its rows."""
        start = _first_row(self.packets)
        if not start:
            return self
        columns = _columns(self.packets)
        rows = (_rewrite_row(row, columns, self.prepared, change) for row in self.packets[start:-1])
        packets = (*self.packets[:start], *rows, self.packets[-1])
        if packets == self.packets:
            return self
        reply = Reply.of(packets, self.state, prepared=self.prepared)
        reply.changes = self.changes
        return reply


def response(read: Callable[[], bytes]) -> Packets:
    """Read the complete response to one statement.

    Args:
        read: blocks until the next packet arrives, and returns its payload.
    """
    packets = [read()]
    if packets[0][0] in (OK, ERROR):
        return tuple(packets)
    eof_count = 0  # one EOF follows the columns and another follows the rows
    while eof_count < 2 and packets[-1][0] != ERROR:
        packets.append(read())
        eof_count += _is_eof(packets[-1])
    return tuple(packets)


def response_to_prepare(read: Callable[[], bytes]) -> Packets:
    """Read the complete response to COM_STMT_PREPARE."""
    packets = [read()]
    if packets[0][0] == OK:
        for size in struct.unpack_from("<HH", packets[0], 5):  # num_columns, num_params
            packets += [read() for _ in range(size + (size > 0))]
    return tuple(packets)


def frame_packets(packets: Iterable[bytes], first: int = 1) -> bytes:
    """Prefix each payload with its length and a sequence ID, starting at `first`."""
    return b"".join(
        [
            (len(packet) | (sequence_id % 256) << 24).to_bytes(4, "little") + packet
            for sequence_id, packet in enumerate(packets, first)
        ]
    )


def status(packets: Packets) -> int:
    """Return the status flags of a successful response. Error packets have none."""
    last = packets[-1]
    if last[0] == EOF:
        return int.from_bytes(last[3:5], "little")
    return int.from_bytes(last[_status_offset(last) :][:2], "little")


def with_status(packets: Packets, state: int) -> Packets:
    """Return the response with its status flags replaced."""

    def replace_status(packet: bytes, position: int) -> bytes:
        return packet[:position] + state.to_bytes(2, "little") + packet[position + 2 :]

    if len(packets) == 1 and packets[0][0] == OK:
        return (replace_status(packets[0], _status_offset(packets[0])),)
    return tuple(replace_status(packet, 3) if _is_eof(packet) else packet for packet in packets)


def affected_rows(packets: Packets) -> int:
    """Return the affected-row count, or -1 for a result set or an error, like ROW_COUNT()."""
    if packets[0][0] != OK:
        return -1
    return int(MysqlPacket(packets[0][1:], "utf-8").read_length_encoded_integer())


def count_rows(packets: Packets) -> int | None:
    """Return the size of a result set, or None for any other response."""
    start = _first_row(packets)
    return len(packets) - start - 1 if start else None


def restore_column_names(packets: Packets, sent: str, original: Statement) -> Packets:
    """Restore the column names that the `original` SQL would have produced.

    MySQL names a column without an alias after its expression, so rewriting SQL can rename it.
    """
    if sent == original.text:
        return packets
    sent_list = parse(sent, original.dialect).select_list
    expressions = list(zip(sent_list, original.select_list, strict=False))

    def restore_name(packet: bytes) -> bytes:
        name: str = FieldDescriptorPacket(packet, "utf-8").name
        pair = next((pair for pair in expressions if pair[0] == name), None)
        if pair is None:
            return packet
        expressions.remove(pair)
        return packet.replace(lenenc_string(name.encode()), lenenc_string(pair[1].encode()), 1)

    end = max(_first_row(packets) - 1, 1)
    return (packets[0], *map(restore_name, packets[1:end]), *packets[end:])


def _status_offset(ok: bytes) -> int:
    packet = MysqlPacket(ok, "utf-8")
    packet.advance(1)
    for _ in range(2):  # affected_rows, last_insert_id
        packet.read_length_encoded_integer()
    return len(ok) - len(packet.read_all())


def err_packet(code: int, state: str, message: str) -> bytes:
    """Build an ERR packet. Here `state` is the SQLSTATE."""
    return struct.pack("<BH", ERROR, code) + f"#{state}{message}".encode()


def eof_packet(state: int) -> bytes:
    """Build an EOF packet."""
    return struct.pack("<BHH", EOF, 0, state)


def ok_packet(state: int) -> bytes:
    """Build an OK packet."""
    return struct.pack("<BBBHH", OK, 0, 0, state, 0)


# -- rows ------------------------------------------------------------------------------------------


class Column(NamedTuple):
    """The parts of a column definition that decoding needs. `kind` is a FIELD_TYPE."""

    kind: int
    unsigned: bool
    binary: bool


def _is_eof(packet: bytes) -> bool:
    return packet[0] == EOF and len(packet) < 9


def _first_row(packets: Packets) -> int:
    """Return the index at which the rows start, or 0 for an OK or error response."""
    if not _is_eof(packets[-1]):
        return 0
    column_count = int(MysqlPacket(packets[0], "utf-8").read_length_encoded_integer())
    return column_count + 2  # after the count itself, the columns and an EOF


def _columns(packets: Packets) -> list[Column]:
    return list(map(_column, packets[1 : _first_row(packets) - 1]))


@lru_cache(maxsize=4096)
def _column(definition: bytes) -> Column:
    column: Any = FieldDescriptorPacket(definition, "utf-8")
    is_scalar = column.type_code in _INTEGERS | _NON_INTEGERS | _TEMPORALS
    return Column(
        column.type_code,
        bool(column.flags & _UNSIGNED_FLAG),
        column.charsetnr == _BINARY_CHARSET and not is_scalar,
    )


def _to_resp(packets: Packets, prepared: bool, statement: Statement) -> bytes:
    """Convert a response to RESP."""
    packet = packets[-1] if packets[-1][0] == ERROR else packets[0]
    if packet[0] == ERROR:
        return error_to_resp(packet)
    if packet[0] == OK:
        if statement.verb in NO_ROW_COUNT_VERBS:
            return resp.OK
        return b":%d\r\n" % MysqlPacket(packet[1:], "utf-8").read_length_encoded_integer()
    columns, start = _columns(packets), _first_row(packets)
    rows = [
        b"*%d\r\n" % len(columns)
        + b"".join(
            encode_cell(_display_value(value, column))
            for value, column in zip(_values(row, columns, prepared), columns, strict=True)
        )
        for row in packets[start:-1]
    ]
    return b"*%d\r\n" % len(rows) + b"".join(rows)


def _is_noop_write(ok: bytes, statement: Statement) -> bool:
    return is_noop_write(statement, ok[_status_offset(ok) + 4 :].decode("utf-8", "replace"))


def error_to_resp(packet: bytes) -> bytes:
    """Convert an ERR packet to a RESP error that names PyMySQL's exception class."""
    state = packet[4:9].decode() if packet[3:4] == b"#" else ""
    try:
        raise_mysql_exception(packet)
    except pymysql.Error as error:
        code, message = error.args
        return encode_error(type(error).__name__, f"{code}/{state}", str(message))
    raise AssertionError("raise_mysql_exception() did not raise")


def _values(row: bytes, columns: Sequence[Column], prepared: bool) -> Iterator[Any]:
    """Yield each value of a row as None, a number or bytes."""
    packet = MysqlPacket(row, "utf-8")
    if not prepared:
        for _ in columns:
            yield packet.read_length_coded_string()
        return
    packet.advance(1)
    # The first two bits of a binary row's NULL bitmap are reserved.
    null_bitmap = int.from_bytes(packet.read((len(columns) + 9) // 8), "little") >> 2
    for position, column in enumerate(columns):
        yield None if null_bitmap >> position & 1 else read_binary_value(packet, column)


def read_binary_value(packet: MysqlPacket, column: Column) -> Any:
    """Read the next binary-protocol value, as a number or bytes."""
    if struct_format := _BINARY_FORMATS.get(column.kind):
        unsigned = column.unsigned and column.kind in _INTEGERS
        return packet.read_struct(struct_format.upper() if unsigned else struct_format)[0]
    if column.kind in _TEMPORALS:
        return _decode_temporal(packet.read(packet.read_uint8()), column.kind)
    return packet.read_length_coded_string()


def _decode_temporal(data: bytes, kind: int) -> bytes:
    """Convert a binary-protocol date or time to text."""
    data += bytes(12 - len(data))
    if kind == FIELD_TYPE.TIME:
        minus, days, hours, minutes, seconds = struct.unpack_from("<BIBBB", data)
        return f"{'-' * minus}{days * 24 + hours:02}:{minutes:02}:{seconds:02}".encode()
    year, month, day, hour, minute, second = struct.unpack_from("<HBBBBB", data)
    text = f"{year:04}-{month:02}-{day:02}"
    if kind != FIELD_TYPE.DATE:
        text += f" {hour:02}:{minute:02}:{second:02}"
    return text.encode()


def _display_value(value: Any, column: Column) -> Any:
    """Convert a value for traces. Integers beyond RESP's 64 bits become strings."""
    if column.kind in _INTEGERS and value is not None:
        return int(value) if abs(int(value)) < 1 << 63 else str(int(value))
    if not isinstance(value, bytes) or column.binary:
        return value
    if column.kind in _NON_INTEGERS:
        return int(float(value)) if float(value).is_integer() else float(value)
    return value.decode("utf-8", "backslashreplace")


def _rewrite_row(
    row: bytes, columns: Sequence[Column], prepared: bool, change: Callable[[bytes], bytes]
) -> bytes:
    """Re-encode a row with `change` applied to each string, integer and date."""
    values = [*_values(row, columns, prepared)]
    text_flags = [
        isinstance(value, bytes) and not (prepared and column.kind in _TEMPORALS)
        for value, column in zip(values, columns, strict=True)
    ]
    if not prepared:
        return b"".join(
            _NULL_VALUE if value is None else lenenc_string(change(value)) for value in values
        )
    header_size, packet, pieces = 1 + (len(columns) + 9) // 8, MysqlPacket(row, "utf-8"), []
    packet.advance(header_size)
    for value, is_text, column in zip(values, text_flags, columns, strict=True):
        if is_text:
            packet.read_length_coded_string()
            pieces.append(lenenc_string(change(value)))
        elif value is not None:
            struct_format = _BINARY_FORMATS.get(column.kind)
            size = struct.calcsize(struct_format) if struct_format else 1 + packet.read_uint8()
            packet.advance(0 if struct_format else -1)  # include a temporal value's length byte
            data = packet.read(size)
            is_date = column.kind in _TEMPORALS - {FIELD_TYPE.TIME} and data[0]
            if is_date and (changed := change(value)) != value:
                data = data[:1] + _pack_date(changed) + data[5:]
            pieces.append(_rewrite_integer(data, change) if column.kind in _INTEGERS else data)
    return row[:header_size] + b"".join(pieces)


def _pack_date(text: bytes) -> bytes:
    """Encode the year, month and day of a date for the binary protocol."""
    return struct.pack("<HBB", *map(int, text[:10].split(b"-")))


def _rewrite_integer(data: bytes, change: Callable[[bytes], bytes]) -> bytes:
    """Apply `change` to the digits of a binary integer, such as a process ID."""
    try:
        return int(change(b"%d" % int.from_bytes(data, "little"))).to_bytes(len(data), "little")
    except ValueError, OverflowError:
        return data


def lenenc_int(size: int) -> bytes:
    """Encode a length-encoded integer."""
    if size < 251:
        return bytes([size])
    if size < 1 << 16:
        return b"\xfc" + size.to_bytes(2, "little")
    if size < 1 << 24:
        return b"\xfd" + size.to_bytes(3, "little")
    return b"\xfe" + size.to_bytes(8, "little")


def lenenc_string(value: bytes) -> bytes:
    """Encode a length-encoded string."""
    return lenenc_int(len(value)) + value
