"""Encode and decode RESP, the Redis serialization protocol.

The checker keeps every reply in wire format, because bytes are hashable and can be passed to a
client in any language. Decoding uses hiredis. Encoding follows the RESP specification in the Redis
documentation.
"""

from collections.abc import Iterator
from typing import Any

import hiredis

from locklab.engine.model.formatting import apply_display_names, format_value

OK = b"+OK\r\n"
QUEUED = b"+QUEUED\r\n"
NIL = b"$-1\r\n"


class Status(bytes):
    """A RESP simple string such as OK, as opposed to a bulk string."""


class ErrorReply(Exception):
    """A RESP error. It is returned as a value instead of being raised."""


def encode(value: Any, protocol: int = 2, null: bytes = NIL) -> bytes:
    """Encode a value from fakeredis or `decode`. In RESP2, None is encoded as `null`."""
    if protocol == 3 and (value is None or isinstance(value, bool | float | dict | set)):
        return _encode_resp3(value)
    if value is None:
        return null
    if isinstance(value, Status):
        return b"+%s\r\n" % bytes(value)
    if isinstance(value, bytes):
        return b"$%d\r\n%s\r\n" % (len(value), value)
    if isinstance(value, bool | int):
        return b":%d\r\n" % value
    if isinstance(value, ErrorReply):
        return b"-%s\r\n" % str(value).replace("\r", " ").replace("\n", " ").encode()
    if isinstance(value, list | tuple):
        return b"*%d\r\n" % len(value) + b"".join(encode(item, protocol, null) for item in value)
    raise TypeError(f"a reply of type {type(value).__name__} has no RESP form: {value!r}")


def _encode_resp3(value: None | bool | float | dict[Any, Any] | set[Any]) -> bytes:
    """Encode a type that is specific to RESP3."""
    if value is None:
        return b"_\r\n"
    if isinstance(value, bool):
        return b"#t\r\n" if value else b"#f\r\n"
    if isinstance(value, float):
        return b",%s\r\n" % format(value, ".17g").encode()
    prefix, items = b"~", sorted(value)
    if isinstance(value, dict):
        prefix, items = b"%", [item for pair in value.items() for item in pair]
    return prefix + b"%d\r\n" % len(value) + b"".join(encode(item, 3) for item in items)


def decode_all(raw: bytes) -> list[Any]:
    """Decode every reply in `raw`. Errors are returned as `ErrorReply` objects."""
    reader = hiredis.Reader(replyError=ErrorReply, notEnoughData=_INCOMPLETE)
    reader.feed(raw)
    replies = []
    while (reply := reader.gets()) is not _INCOMPLETE:
        replies.append(reply)
    return replies


def decode(raw: bytes) -> Any:
    """Decode the last reply in `raw`. For a transaction, that is the reply to EXEC."""
    return decode_all(raw)[-1]


class CommandReader:
    """Incrementally parses a client's byte stream into commands."""

    def __init__(self) -> None:
        self._reader = hiredis.Reader(notEnoughData=_INCOMPLETE)

    def feed(self, data: bytes) -> Iterator[tuple[bytes, ...]]:
        self._reader.feed(data)
        while (argv := self._reader.gets()) is not _INCOMPLETE:
            yield tuple(argv)


_INCOMPLETE = object()


def show(raw: bytes) -> str:
    """Format a reply on one line in the style of redis-cli: OK, (nil), 3, "text"."""
    return show_value(decode(raw), is_status=raw[:1] == b"+")


def show_value(value: Any, *, is_status: bool = False) -> str:
    """Format a decoded reply, or one of its items."""
    if value is None:
        return "(nil)"
    if isinstance(value, ErrorReply):
        return apply_display_names(f"(error) {value}")
    if isinstance(value, list):
        return "[" + ", ".join(map(show_value, value)) + "]"
    if isinstance(value, bytes):
        text = format_value(value)
        return text if is_status else f'"{text}"'
    return str(value)
