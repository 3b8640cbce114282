"""`hiredis.Reader` in Python, for RESP2 and RESP3."""

from collections.abc import Callable
from typing import Any

#: redis-py ignores a version this old, and uses its own parser.
__version__ = "0.0.0"

_SCALARS: dict[bytes, Callable[[bytes], Any]] = {
    b"+": bytes,
    b":": int,
    b",": float,
    b"#": lambda text: text == b"t",
    b"_": lambda text: None,
}
#: A verbatim string starts with its format, such as `txt:`.
_FORMAT_LENGTH = 4


class ProtocolError(Exception):
    """The data is not RESP."""


class ReplyError(Exception):
    """An error reply. It is returned, not raised."""


class _Incomplete(Exception):
    """The buffer ends inside a reply."""


class Reader:
    """Parses a stream of replies incrementally."""

    def __init__(
        self,
        *,
        replyError: Callable[[str], Any] = ReplyError,  # noqa: N803
        notEnoughData: Any = False,  # noqa: N803
    ) -> None:
        self._reply_error, self._not_enough_data = replyError, notEnoughData
        self._buffer, self._offset = b"", 0

    def feed(self, data: bytes) -> None:
        self._buffer, self._offset = self._buffer[self._offset :] + data, 0

    def gets(self) -> Any:
        """Return the next reply, or `notEnoughData` if it is not complete."""
        start = self._offset
        try:
            return self._reply()
        except _Incomplete:
            self._offset = start
            return self._not_enough_data
        except ValueError as error:
            raise ProtocolError(str(error)) from None

    def _reply(self) -> Any:
        line = self._take(self._buffer.find(b"\r\n", self._offset) - self._offset)
        kind, text = line[:1], line[1:]
        if kind in _SCALARS:
            return _SCALARS[kind](text)
        if kind == b"-":
            return self._reply_error(text.decode(errors="replace"))
        length = int(text)
        return None if length < 0 else self._content(kind, length)

    def _content(self, kind: bytes, length: int) -> Any:
        if kind == b"$":
            return self._take(length)
        if kind == b"=":
            return self._take(length)[_FORMAT_LENGTH:]
        if kind in (b"*", b"~", b">"):
            return [self._reply() for _ in range(length)]
        if kind == b"%":
            return {self._reply(): self._reply() for _ in range(length)}
        raise ProtocolError(f"Protocol error, got {kind!r} as reply type byte")

    def _take(self, length: int) -> bytes:
        """Consume `length` bytes and the line ending after them."""
        start, end = self._offset, self._offset + length
        if length < 0 or end + 2 > len(self._buffer):
            raise _Incomplete
        self._offset = end + 2
        return self._buffer[start:end]
