"""Decide from its name whether a value is a secret. These guesses affect only what is printed.

A secret is masked wherever it occurs, so one that is also an ordinary word would make a report
unreadable, and the gaps would give it away.
"""

import functools
import re

from locklab.engine.model.conventions import Conventions
from locklab.engine.model.extension import extension

_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
#: The patterns below match a name in lower case, with a space between its words.
_PASSWORD = re.compile(r"(passw(or)?d|passphrase|secret|credential)s?\b|\b(pass|pwd)$")
#: In a table, a plain "key" is a cache's, and "client_id" refers to a customer.
_COLUMN = re.compile(
    r"token\b|\b(api|access|private|auth|signing|encryption|licen[cs]e) ?key\b|\brecovery codes?\b"
)
#: An order's "card_token" or "token" is the input of a test.
_FIELD = re.compile(r"\b(api|access|auth|refresh) ?(key|token)\b")
_VARIABLE = re.compile(
    r"\b(\w*tokens?|keys?|(api|app|access|private)key|client ?id|authorization|salt|pepper)\b"
    r"|\b(auth|bearer|jwt|signature|sid)$|^cookie$"
)
#: What the checker exists to show, and the keys that name data.
_PUBLIC = re.compile(
    r"\b(idempoten\w+|locks?|leases?|fenc\w+|owner|claim|mutex)\b"
    r"|\b(cache|sort|primary|foreign|partition|routing) key$"
)
#: A setting that concerns a secret, such as TOKEN_TTL or password_changed_at.
_ABOUT_SECRET = re.compile(
    r"\b(path|file|dir|prefix|name|header|table|driver|broker|store|connection|type|algo\w*"
    r"|ttl|timeout|lifetime|expir\w+|length|at|count|url|uri|endpoint|enabled)$|\b(token|key) id$"
)
_ORDINARY_WORDS = {
    *("null", "none", "true", "false", "empty", "default", "local", "localhost", "example"),
    *("root", "admin", "user", "guest", "test", "testing", "pass", "password", "secret", "token"),
    *("mysql", "mariadb", "postgres", "redis", "database", "lock", "worker", "locklab", "labkit"),
    *extension(Conventions).default_passwords,
}
#: A key in Base64 can start with a slash too, but it has capitals and digits, and no folders.
_PATH = re.compile(
    r"(~|\.\.?|/[a-z]+|/Users|[A-Z]:)[/\\][\w./\\ -]+|[\w./-]+\.(pem|key|json|crt|p8|p12)"
)
#: Such as "stock:7" in STOCK_KEY.
_REDIS_KEY = re.compile(r"[a-z_-]+(:([a-z_-]+|\d{1,5}))+")
_MIN_PASSWORD, _MIN_NUMBER, _MIN_TOKEN = 4, 6, 8


@functools.cache
def _words(name: str) -> str:
    return " ".join(_WORD.findall(name)).lower()


def _is_named(name: str, pattern: re.Pattern[str], table: str = "") -> bool:
    words = _words(name)
    if _ABOUT_SECRET.search(words) and not words.endswith("access key id"):
        return False
    is_public = _PUBLIC.search(f"{_words(table)} {words}")
    return bool(_PASSWORD.search(words) or (pattern.search(words) and not is_public))


def is_secret_variable(name: str) -> bool:
    """Whether an environment variable, a header or a program's option holds a secret."""
    return _is_named(name, _VARIABLE)


def is_secret_field(name: str) -> bool:
    """Whether a field of a request holds a secret."""
    return _is_named(name, _FIELD)


@functools.cache
def is_secret_column(table: str, column: str) -> bool:
    return _is_named(column, _COLUMN, table)


def is_ordinary(name: str, value: str) -> bool:
    """Whether a value stays readable, although it has a secret's name.

    >>> is_ordinary("DB_PASSWORD", "root"), is_ordinary("DB_PASSWORD", "tiger")
    (True, False)
    """
    words = _words(name)
    shortest = _MIN_PASSWORD if _PASSWORD.search(words) else _MIN_TOKEN
    return bool(
        len(value) < max(shortest, _MIN_NUMBER if value.isdigit() else 0)
        or value.lower().strip("()") in _ORDINARY_WORDS
        or _PATH.fullmatch(value)
        or (words.endswith("key") and _REDIS_KEY.fullmatch(value))
    )
