"""Implement the libraries that Redis provides to Lua scripts.

This covers cjson, cmsgpack, struct, bit, math.random and parts of the `redis` table. The functions
assume lupa's Lua 5.1 runtime, which is the Lua version that Redis embeds.

They follow the manuals of lua-cjson 2.1, lua-cmsgpack 0.4, struct 0.2 and LuaBitOp, and the
observed behavior of Redis 7.0. The tests in tests/locklab/servers compare them with real servers.

Known gaps:

* A Redis Function, unlike a script, has no cmsgpack or struct, and its cjson does not escape "/".
  Its math.random and its library's local variables are not restored between runs.
* In scripts and Functions, `redis.pcall(...).err` is userdata instead of a string, so
  `string.find()` and `..` fail on it.
"""

import contextlib
import hashlib
import json
import math
import re
import struct
from collections.abc import Callable, Iterator
from functools import partial, reduce
from operator import and_, or_, xor
from typing import Any

from locklab.engine.redis.private_apis import SimpleError, is_table

_MAX_JSON_DEPTH, _MAX_MSGPACK_DEPTH = 1000, 16
#: cjson rejects an array as too sparse if its largest index exceeds both `_SPARSE_SAFE` and
#: `_SPARSE_RATIO` times the number of its elements.
_SPARSE_SAFE, _SPARSE_RATIO = 10, 2


def libraries(runtime: Any, random: Random, version: bytes) -> dict[bytes, dict[bytes, Any]]:
    """Return the members of each library. The lupa runtime must pass strings as bytes."""
    codec = _Codec(runtime, runtime.globals()[b"cjson"][b"null"])
    return {
        b"cjson": {b"encode": codec.to_json, b"decode": codec.from_json},
        b"cmsgpack": {
            b"pack": lambda *items: b"".join([codec.to_msgpack(item) for item in items]),
            b"unpack": lambda text: tuple(codec.from_msgpack(text)),
        },
        b"struct": {b"pack": _pack, b"unpack": _unpack, b"size": _size},
        b"bit": _BIT_LIBRARY,
        b"math": {b"random": random.between, b"randomseed": random.seed},
        b"redis": {
            b"sha1hex": lambda text: hashlib.sha1(_as_bytes(text)).hexdigest().encode(),
            b"replicate_commands": lambda: True,
            b"set_repl": lambda mode: None,
            b"REPL_ALL": 3,
            b"REPL_AOF": 1,
            b"REPL_REPLICA": 2,
            b"REPL_SLAVE": 2,
            b"REPL_NONE": 0,
            b"REDIS_VERSION": version,
            b"REDIS_VERSION_NUM": int.from_bytes(map(int, version.split(b"."))),
        },
    }


class Random:
    """The rand48 generator behind `math.random`. It has the same seed at every server start.

    The multiplier, the increment and the seed's low 16 bits are those of POSIX `drand48`.

    Attributes:
        state: the generator's 48-bit state, which store snapshots include.
    """

    START = 0x1234ABCD330E
    state = START

    def seed(self, number: float) -> None:
        self.state = (int(number) % 2**32 << 16) + 0x330E

    def between(self, *bounds: float) -> float:
        """Implement `math.random`: a float in [0, 1), or an integer in [1, n] or [m, n]."""
        self.state = (self.state * 0x5DEECE66D + 0xB) % 2**48
        fraction = (self.state >> 17) % (2**31 - 1) / (2**31 - 1)
        if not bounds:
            return fraction
        low, high = (1, bounds[0]) if len(bounds) == 1 else bounds[:2]
        if low > high:
            raise _error(f"bad argument #{len(bounds)} to 'random' (interval is empty)")
        return math.floor(fraction * (high - low + 1)) + low


def _error(message: str) -> SimpleError:
    """Wrap a library's error message in a Redis script error."""
    return SimpleError(f"ERR user_script:1: {message}")


class _Codec:
    """Converts Lua values to and from JSON and MessagePack."""

    def __init__(self, runtime: Any, null: Any) -> None:
        self._runtime, self._null = runtime, null

    # -- JSON ---------------------------------------------------------------------------------

    def to_json(self, value: Any, depth: int = 0) -> bytes:
        if value is None or value == self._null:
            return b"null"
        if isinstance(value, bool):
            return b"true" if value else b"false"
        if isinstance(value, int | float):
            return _json_number(value)
        if isinstance(value, bytes):
            return b'"%s"' % _NEEDS_JSON_ESCAPE.sub(_escape, value)
        if not is_table(value):
            raise _error("Cannot serialise function: type not supported")
        return self._table_to_json(value, depth)

    def _table_to_json(self, value: Any, depth: int) -> bytes:
        if depth >= _MAX_JSON_DEPTH:
            raise _error(f"Cannot serialise, excessive depth ({depth + 1})")
        keys = list(value.keys())
        length = _array_length(keys)
        if length > max(_SPARSE_SAFE, _SPARSE_RATIO * len(keys)):
            raise _error("Cannot serialise table: excessively sparse array")
        if length:
            items = (self.to_json(value[index], depth + 1) for index in range(1, length + 1))
            return b"[%s]" % b",".join(items)
        if any(isinstance(key, bool) or not isinstance(key, bytes | int | float) for key in keys):
            raise _error("Cannot serialise table: table key must be a number or string")
        pairs = (
            b"%s:%s" % (self._json_key(key), self.to_json(value[key], depth + 1)) for key in keys
        )
        return b"{%s}" % b",".join(pairs)

    def _json_key(self, key: Any) -> bytes:
        return self.to_json(key if isinstance(key, bytes) else _format_number(key))

    def from_json(self, text: Any) -> Any:
        try:
            source = _as_bytes(text).decode("utf-8", "surrogateescape")
            return self._to_lua(json.loads(source, strict=False))
        except json.JSONDecodeError as error:
            token = "T_END" if error.pos >= len(error.doc) else "invalid token"
            raise _error(
                f"Expected value but found {token} at character {error.pos + 1}"
            ) from error

    def _to_lua(self, value: Any) -> Any:
        if value is None:
            return self._null
        if isinstance(value, str):
            return _encode_utf8(value)
        if isinstance(value, list):
            return self._runtime.table_from([self._to_lua(item) for item in value])
        if isinstance(value, dict):
            return self._runtime.table_from(
                {_encode_utf8(key): self._to_lua(item) for key, item in value.items()}
            )
        return value

    # -- MessagePack --------------------------------------------------------------------------

    def to_msgpack(self, value: Any, depth: int = 0) -> bytes:
        if isinstance(value, bool):
            return b"\xc3" if value else b"\xc2"
        if isinstance(value, int | float):
            return _msgpack_number(value)
        if isinstance(value, bytes):
            return _msgpack_header(len(value), 0xA0, 31, (0xD9, 0xDA, 0xDB)) + value
        if not is_table(value) or depth >= _MAX_MSGPACK_DEPTH:
            return b"\xc0"  # nil
        keys = list(value.keys())
        if not keys or _array_length(keys) == len(keys):
            indexes = range(1, len(keys) + 1)
            items = [self.to_msgpack(value[index], depth + 1) for index in indexes]
            return _msgpack_header(len(keys), 0x90, 15, (None, 0xDC, 0xDD)) + b"".join(items)
        items = [self.to_msgpack(item, depth + 1) for key in keys for item in (key, value[key])]
        return _msgpack_header(len(keys), 0x80, 15, (None, 0xDE, 0xDF)) + b"".join(items)

    def from_msgpack(self, text: Any) -> Iterator[Any]:
        """Decode a sequence of concatenated MessagePack values."""
        reader = _Reader(_as_bytes(text))
        while reader.offset < len(reader.text):
            yield self._read_value(reader)

    def _read_value(self, reader: _Reader) -> Any:
        tag = reader.take(1)[0]
        if tag < 0x80 or tag >= 0xE0:  # positive or negative fixint
            return tag if tag < 0x80 else tag - 0x100
        if tag < 0xC0:  # fixmap (0x80), fixarray (0x90) or fixstr (0xA0)
            length = tag & (0x1F if tag >= 0xA0 else 0x0F)
            shape = b"s" if tag >= 0xA0 else b"a" if tag >= 0x90 else b"m"
        elif tag in _MSGPACK_CONSTANTS:
            return _MSGPACK_CONSTANTS[tag]
        elif tag in _MSGPACK_NUMBERS:
            return reader.number(_MSGPACK_NUMBERS[tag])
        elif tag in _MSGPACK_LENGTH_PREFIXED:
            shape, length_format = _MSGPACK_LENGTH_PREFIXED[tag]
            length = int(reader.number(length_format))
        else:
            raise _error("Bad data format in input.")
        if shape == b"s":
            return reader.take(length)
        if shape == b"a":
            return self._runtime.table_from([self._read_value(reader) for _ in range(length)])
        pairs = [(self._read_value(reader), self._read_value(reader)) for _ in range(length)]
        return self._runtime.table_from(dict(pairs))


_MSGPACK_CONSTANTS = {0xC0: None, 0xC2: False, 0xC3: True}
_MSGPACK_NUMBERS = {
    0xCA: ">f",
    0xCB: ">d",
    0xCC: ">B",
    0xCD: ">H",
    0xCE: ">I",
    0xCF: ">Q",
    0xD0: ">b",
    0xD1: ">h",
    0xD2: ">i",
    0xD3: ">q",
}
#: For each type byte: string, array or map, and the struct format of the length prefix.
_MSGPACK_LENGTH_PREFIXED = {
    0xC4: (b"s", ">B"),
    0xC5: (b"s", ">H"),
    0xC6: (b"s", ">I"),
    0xD9: (b"s", ">B"),
    0xDA: (b"s", ">H"),
    0xDB: (b"s", ">I"),
    0xDC: (b"a", ">H"),
    0xDD: (b"a", ">I"),
    0xDE: (b"m", ">H"),
    0xDF: (b"m", ">I"),
}


class _Reader:
    """A cursor over a byte string."""

    def __init__(self, text: bytes) -> None:
        self.text, self.offset = text, 0

    def take(self, length: int) -> bytes:
        if self.offset + length > len(self.text):
            raise _error("Missing bytes in input.")
        self.offset += length
        return self.text[self.offset - length : self.offset]

    def number(self, layout: str) -> Any:
        return struct.unpack(layout, self.take(struct.calcsize(layout)))[0]


def _msgpack_number(value: float) -> bytes:
    if math.isfinite(value) and value == int(value):
        integer = int(value)
        if -32 <= integer < 128:  # fixint
            return struct.pack("b", integer)
        tags = (0xCC, 0xCD, 0xCE, 0xCF) if integer >= 0 else (0xD0, 0xD1, 0xD2, 0xD3)
        for tag in tags:
            try:
                return bytes([tag]) + struct.pack(_MSGPACK_NUMBERS[tag], integer)
            except struct.error:
                continue
    with contextlib.suppress(OverflowError):
        single = struct.pack(">f", value)
        if math.isnan(value) or struct.unpack(">f", single)[0] == value:
            return b"\xca" + single  # float 32
    return b"\xcb" + struct.pack(">d", value)  # float 64


def _msgpack_header(length: int, fix_tag: int, fix_max: int, tags: tuple[int | None, ...]) -> bytes:
    """Encode the shortest MessagePack header for a string, array or map.

    A length up to `fix_max` is stored in the low bits of `fix_tag`. `tags` has the type bytes for
    8-, 16- and 32-bit lengths.
    """
    if length <= fix_max:
        return bytes([fix_tag | length])
    for tag, layout in zip(tags, (">B", ">H", ">I"), strict=True):
        if tag is not None and length < 256 ** struct.calcsize(layout):
            return bytes([tag]) + struct.pack(layout, length)
    raise _error("too long to be packed")


def _array_length(keys: list[Any]) -> int:
    """Return the largest key if all keys are positive integers, otherwise 0."""
    indexes = [key for key in keys if isinstance(key, int) and not isinstance(key, bool)]
    return max(indexes) if keys and len(indexes) == len(keys) and min(indexes) > 0 else 0


def _format_number(value: float) -> bytes:
    return b"%.14g" % value


def _json_number(value: float) -> bytes:
    if not math.isfinite(value):
        raise _error("Cannot serialise number: must not be NaN or Inf")
    return _format_number(value)


_NEEDS_JSON_ESCAPE = re.compile(rb'["\\/\x00-\x1f\x7f]')
_SHORT_ESCAPES = {
    b'"': b'\\"',
    b"\\": b"\\\\",
    b"/": b"\\/",
    b"\b": b"\\b",
    b"\t": b"\\t",
    b"\n": b"\\n",
    b"\f": b"\\f",
    b"\r": b"\\r",
}


def _escape(match: re.Match[bytes]) -> bytes:
    return _SHORT_ESCAPES.get(match[0]) or b"\\u%04x" % match[0][0]


def _encode_utf8(text: str) -> bytes:
    """Encode text as UTF-8, restoring any bytes that could not be decoded."""
    try:
        return text.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:  # a lone surrogate from a JSON escape
        return text.encode("utf-8", "surrogatepass")


def _as_bytes(value: Any) -> bytes:
    """Coerce a string or a number to a string, as Lua does."""
    if isinstance(value, bytes):
        return value
    if isinstance(value, int | float) and not isinstance(value, bool):
        return _format_number(value)
    raise _error("bad argument #1 to 'decode' (string expected, got nil)")


# -- struct ----------------------------------------------------------------------------------------

#: Groups: a byte order, alignment or space; a type without a size; a type and its optional size.
_FORMAT_OPTION = re.compile(rb"([<>=! ])|([xbBhHlLTfds])|([ciI])(\d*)")
_INTEGER_SIZES = {b"b": 1, b"h": 2, b"l": 8, b"t": 8, b"i": 4}


def _parse_format(layout: bytes) -> Iterator[tuple[bytes, int, str]]:
    """Parse a struct format into (type code, size, byte order) triples."""
    order, offset = "<", 0
    while offset < len(layout):
        match = _FORMAT_OPTION.match(layout, offset)
        if match is None or match[0] == b"!":
            option = layout[offset : offset + 1].decode("latin-1")
            raise _error(f"bad argument #1 to 'pack' (invalid format option '{option}')")
        offset = match.end()
        if match[1]:
            order = ">" if match[1] == b">" else "<" if match[1] in b"<=" else order
        else:
            type_code = match[2] or match[3]
            default_size = 1 if type_code == b"c" else _INTEGER_SIZES.get(type_code.lower(), 0)
            yield type_code, int(match[4] or default_size), order


def _pack(layout: bytes, *values: Any) -> bytes:
    pieces, remaining = [], list(values)
    for type_code, size, order in _parse_format(layout):
        if type_code == b"x":
            pieces.append(b"\0")
            continue
        if not remaining:
            raise _error("bad argument #2 to 'pack' (number expected, got nil)")
        value = remaining.pop(0)
        if type_code in b"fd":
            pieces.append(struct.pack(order + type_code.decode(), value))
        elif type_code in b"sc":
            string = _as_bytes(value)
            if len(string) < size:
                raise _error("bad argument to 'pack' (string too short)")
            pieces.append(string + b"\0" if type_code == b"s" else string[: size or None])
        else:
            pieces.append((int(value) % 256**size).to_bytes(size, _BYTE_ORDERS[order]))
    return b"".join(pieces)


_BYTE_ORDERS: dict[str, Any] = {"<": "little", ">": "big"}


def _unpack(layout: bytes, data: bytes, start: int = 1) -> tuple[Any, ...]:
    values: list[Any] = []
    reader = _Reader(data)
    reader.offset = int(start) - 1
    try:
        for type_code, size, order in _parse_format(layout):
            if type_code == b"x":
                reader.take(1)
            elif type_code in b"fd":
                values.append(reader.number(order + type_code.decode()))
            elif type_code == b"s":
                values.append(reader.take(data.index(b"\0", reader.offset) - reader.offset))
                reader.take(1)
            elif type_code == b"c":
                values.append(reader.take(size or int(values.pop())))
            else:
                signed = type_code.islower()
                values.append(int.from_bytes(reader.take(size), _BYTE_ORDERS[order], signed=signed))
    except (SimpleError, ValueError) as error:
        raise _error("bad argument #2 to 'unpack' (data string too short)") from error
    return (*values, reader.offset + 1)


def _size(layout: bytes) -> int:
    sizes = {b"x": 1, b"f": 4, b"d": 8}
    fields = [
        (type_code, sizes.get(type_code, size)) for type_code, size, _ in _parse_format(layout)
    ]
    if any(type_code == b"s" or not size for type_code, size in fields):
        raise _error("bad argument #1 to 'size' (option 's' has no fixed size)")
    return sum(size for _, size in fields)


# -- bit -------------------------------------------------------------------------------------------


def _to_int32(value: float) -> int:
    """Normalize a number to a signed 32-bit integer."""
    return (round(value) + 2**31) % 2**32 - 2**31


def _reduce_bits(operation: Callable[[int, int], int], *values: float) -> int:
    return _to_int32(reduce(operation, (round(value) % 2**32 for value in values)))


def _rotate_left(value: float, shift: float) -> int:
    bits, shift = round(value) % 2**32, int(shift) % 32
    return _to_int32(bits << shift | bits >> (32 - shift))


def _hex(value: float, digits: float = 8) -> bytes:
    count = min(abs(int(digits)), 8)
    text = b"%08x" % (round(value) % 2**32)
    return (text.upper() if digits < 0 else text)[8 - count :]


_BIT_LIBRARY: dict[bytes, Any] = {
    b"tobit": _to_int32,
    b"tohex": _hex,
    b"bnot": lambda value: _to_int32(~round(value)),
    b"band": partial(_reduce_bits, and_),
    b"bor": partial(_reduce_bits, or_),
    b"bxor": partial(_reduce_bits, xor),
    b"lshift": lambda value, shift: _to_int32((round(value) % 2**32) << (int(shift) % 32)),
    b"rshift": lambda value, shift: _to_int32((round(value) % 2**32) >> (int(shift) % 32)),
    b"arshift": lambda value, shift: _to_int32(value) >> (int(shift) % 32),
    b"rol": _rotate_left,
    b"ror": lambda value, shift: _rotate_left(value, -shift),
    b"bswap": lambda value: int.from_bytes(
        (round(value) % 2**32).to_bytes(4, "little"), "big", signed=True
    ),
}
