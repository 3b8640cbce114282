"""Name the keys in which two stored sessions differ, so that a reader can judge the difference.

These formats are read, also inside a cache entry's serialize() or inside base64:

    a:1:{s:4:"cart";i:2;}        Laravel, and PHP's `php_serialize` handler
    {"cart": 2}                  Laravel with JSON serialization
    cart|i:2;                    PHP's default handler, which Symfony uses
    eyJjYXJ0IjoyfQ:1vb66i:...    Django's signed JSON, compressed if it begins with a dot

An encrypted or pickled session is not read, and nothing is ever executed.
"""

import base64
import json
import re
import zlib
from collections.abc import Iterator
from enum import StrEnum, auto
from typing import Any

_Session = dict[str, Any]
_SCALAR = re.compile(rb"N;|[bidrR]:[^;]*;")
#: A string, an enum case, an array, an object, or an object with a format of its own.
_HEADER = re.compile(rb'([sE]):(\d+):"|a:(\d+):\{|([OC]):\d+:"([^"]*)":(\d+):\{')
_VARIABLE = re.compile(rb"([^|]+)\|")
_SIGNED = re.compile(rb"(\.?)([\w-]+):\w+:[\w-]+")
_BASE64 = re.compile(rb"[A-Za-z0-9+/]+={0,2}")


class KeyChange(StrEnum):
    """How a key of one session compares with the other session."""

    MISSING = auto()
    EXTRA = auto()
    CHANGED = auto()


class _Encrypted(ValueError):
    """Laravel has encrypted this session."""


def differing_keys(actual: bytes | str, expected: bytes | str) -> dict[str, KeyChange] | None:
    """Return the keys that differ, in sorted order, or None if a payload cannot be read.

    Where both sessions have a nested map, its keys are named with dots, as in Laravel.

    >>> keys = differing_keys('cart|a:1:{s:3:"tea";i:1;}', 'cart|a:1:{s:3:"jam";i:1;}')
    >>> [f"{key} is {change}" for key, change in keys.items()]
    ['cart.jam is missing', 'cart.tea is extra']
    """
    try:
        ours, theirs = _read(actual), _read(expected)
        return dict(sorted(_compare(ours, theirs, "")))
    except ValueError, RecursionError, zlib.error:
        return None


def read_session(payload: bytes) -> _Session | None:
    """Return the keys and values of a session, or None if the payload cannot be read."""
    try:
        return _read(payload)
    except ValueError, RecursionError, zlib.error:
        return None


def is_encrypted(payload: bytes) -> bool:
    """Whether the payload changes with every save, even if the session does not."""
    try:
        _read(payload)
    except (ValueError, RecursionError, zlib.error) as error:
        return isinstance(error, _Encrypted)
    return False


def read_django_messages(stored: str) -> list[str]:
    """Return the texts of Django's flash messages in a cookie or a session, if they can be read."""
    signed = _SIGNED.fullmatch(stored.encode())
    try:
        messages = json.loads(_unsigned(signed) if signed else stored)
        return [str(text) for _marker, _is_safe, _level, text, *_ in messages]
    except ValueError, TypeError, RecursionError, zlib.error:
        return []


def _unsigned(signed: re.Match[bytes]) -> bytes:
    inner = base64.urlsafe_b64decode(signed[2] + b"==")
    return zlib.decompress(inner) if signed[1] else inner


def _compare(ours: _Session, theirs: _Session, prefix: str) -> Iterator[tuple[str, KeyChange]]:
    yield from ((prefix + key, KeyChange.MISSING) for key in theirs.keys() - ours)
    yield from ((prefix + key, KeyChange.EXTRA) for key in ours.keys() - theirs)
    for key in ours.keys() & theirs:
        if isinstance(ours[key], dict) and isinstance(theirs[key], dict):
            yield from _compare(ours[key], theirs[key], f"{prefix}{key}.")
        elif repr(ours[key]) != repr(theirs[key]):  # In Python, True equals 1.
            yield prefix + key, KeyChange.CHANGED


def _read(payload: bytes | str) -> _Session:
    """Remove one encoding after another. Raise ValueError if the result is not a map."""
    data = payload.encode(errors="surrogateescape") if isinstance(payload, str) else payload
    value: Any
    if signed := _SIGNED.fullmatch(data):
        value = _unsigned(signed)
    elif _BASE64.fullmatch(data):
        value = base64.b64decode(data)
    elif data.startswith((b"{", b"[")):
        value = json.loads(data)
        if isinstance(value, dict) and {"iv", "value", "mac"} <= value.keys():
            raise _Encrypted
    elif _HEADER.match(data):
        value, end = _php_value(data, 0)
        if end != len(data):
            raise ValueError("Other data follows the value.")
    else:
        value = _php_variables(data)
    if isinstance(value, bytes):
        return _read(value)
    if value != [] and not isinstance(value, dict):  # PHP writes an empty map like a list.
        raise ValueError("A session is a map.")
    return dict(value)


def _php_variables(data: bytes) -> _Session:
    session, position = {}, 0
    while position < len(data):
        if not (name := _VARIABLE.match(data, position)):
            raise ValueError("Expected the name of a variable.")
        session[_key(name[1])], position = _php_value(data, name.end())
    return session


def _php_value(data: bytes, start: int) -> tuple[Any, int]:
    """Read one value of serialize(), and return it with the position after it.

    Strings become bytes, and other scalars keep their notation, such as "i:2;". An object becomes
    a tuple, so that it is compared as a whole: its properties are not the session's keys.
    """
    if scalar := _SCALAR.match(data, start):
        return scalar[0].decode(), scalar.end()
    if not (header := _HEADER.match(data, start)):
        raise ValueError("Expected a serialized value.")
    position, size = header.end(), int(header[2] or header[3] or header[6])
    if header[1] or header[4] == b"C":
        end = _after(data, position + size, b'";' if header[1] else b"}")
        return data[position : position + size], end
    items = {}
    for _ in range(size):
        key, position = _php_value(data, position)
        items[_key(key)], position = _php_value(data, position)
    end = _after(data, position, b"}")
    if header[4]:
        return (header[5], items), end
    is_list = list(items) == list(map(str, range(size)))
    return list(items.values()) if is_list else items, end


def _after(data: bytes, position: int, terminator: bytes) -> int:
    if not data.startswith(terminator, position):
        raise ValueError("A value does not have its stated length.")
    return position + len(terminator)


def _key(key: object) -> str:
    if isinstance(key, bytes):
        return key.decode(errors="backslashreplace")
    return str(key).removeprefix("i:").removesuffix(";")
