"""Read the data inside base64 strings, Python pickles and entries of Symfony Cache.

Such a value differs between runs as soon as one of its fields is a timestamp or a token. Its other
fields are still data, which `random_values` must not mistake for part of that token.

One base64 string has several spellings. PHP's json_encode() puts a backslash before each slash, an
SQL literal doubles that backslash, and a JSON column drops it.
"""

import base64
import pickletools
import re
import struct
from datetime import datetime

from locklab.web.frameworks.symfony_entries import read_entry

#: A slash in any spelling.
SLASH = re.compile(rb"(\\*/)")
#: JSON inside JSON has three backslashes, and an SQL literal of that has six.
_MAX_BACKSLASHES = 6
_CONTROL_CHARACTER = re.compile(rb"[\x01-\x08\x0e-\x1f\x7f]")
#: The standard or the URL-safe alphabet. Shorter random strings may decode to text by chance.
_BASE64 = re.compile(rb"[0-9A-Za-z+/_-]{16,}={0,2}")
#: Base64, a path or a bcrypt hash.
_WORD = re.compile(rb"[\w+/=.$-]+")
_FROM_URL_SAFE = bytes.maketrans(b"-_", b"+/")
_PICKLE_PROTOCOLS = b"\x80\x02", b"\x80\x03", b"\x80\x04", b"\x80\x05"
_PICKLE_LAYOUT = {"PROTO", "FRAME", "BINPUT", "LONG_BINPUT"}
_PICKLE_CONSTANTS = {"NONE": "None", "NEWTRUE": "True", "NEWFALSE": "False"}


def is_text(value: bytes) -> bool:
    """Return whether a value is UTF-8 text. PHP's serialize() puts NULs in property names."""
    try:
        value.decode()
    except UnicodeDecodeError:
        return False
    return not _CONTROL_CHARACTER.search(value)


def unescaped(value: bytes) -> bytes:
    """Remove the backslashes before each slash, unless the value is more than one word."""
    plain = SLASH.sub(b"/", value)
    return plain if _WORD.fullmatch(plain) else value


def spellings(value: bytes) -> list[bytes]:
    r"""Return a word with ever more backslashes before its slashes.

    >>> spellings(rb"a\/b")[:3] == [b"a/b", rb"a\/b", rb"a\\/b"]
    True
    """
    plain = unescaped(value)
    if b"/" not in plain or not _WORD.fullmatch(plain):
        return [value]
    return [plain.replace(b"/", b"\\" * count + b"/") for count in range(_MAX_BACKSLASHES + 1)]


def decode(value: bytes) -> bytes | None:
    """Return the contents of an encoded value as text, or None if its encoding is unknown.

    >>> import pickle
    >>> decode(base64.b64encode(pickle.dumps({"stock": 5, "open": True})))
    b'stock 5 open True'
    """
    if value.startswith(_PICKLE_PROTOCOLS):
        return _pickle_contents(value)
    if entry := read_entry(value):
        return entry.readable if is_text(entry.readable) else None
    value = unescaped(value)
    if not _BASE64.fullmatch(value):
        return None
    try:
        inner = base64.b64decode(value.translate(_FROM_URL_SAFE) + b"==")
    except ValueError:
        return None
    return inner if is_text(inner) else decode(inner)


def _pickle_contents(value: bytes) -> bytes | None:
    """List the strings, numbers and constants in a pickle, without executing it."""
    fields = []
    try:
        for opcode, argument, _ in pickletools.genops(value):
            if isinstance(argument, float):
                fields.append(f"{argument:.6f}" if argument > 1e9 else repr(argument))
            elif isinstance(argument, bytes | bytearray):
                fields.append(_datetime_text(argument) or argument.hex())
            elif argument is not None and opcode.name not in _PICKLE_LAYOUT:
                fields.append(str(argument))
            elif opcode.name in _PICKLE_CONSTANTS:
                fields.append(_PICKLE_CONSTANTS[opcode.name])
    except ValueError:
        return None
    text = " ".join(fields).encode("utf-8", "backslashreplace")
    return _CONTROL_CHARACTER.sub(lambda match: match[0].hex().encode(), text)


def _datetime_text(state: bytes | bytearray) -> str:
    """Return the time in the pickled state of a datetime, or "" if these are other bytes."""
    try:
        year, month, day, hour, minute, second = struct.unpack(">H5B3x", state)
        time = datetime(year, month, day, hour, minute, second, int.from_bytes(state[7:], "big"))
    except struct.error, ValueError:
        return ""
    return time.isoformat(timespec="microseconds")
