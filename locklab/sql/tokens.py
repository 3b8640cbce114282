"""The SQL tokenizer: the only code that knows where strings, quoted names and comments end.

sqlglot's tokenizer is not used for this, because it discards MySQL's executable comments, raises
an error on malformed text and is too slow for dumps.
"""

import enum
import functools
import re
from collections.abc import Iterator
from typing import Literal, NamedTuple


class Dialect(NamedTuple):
    """The lexical rules of a session. In MySQL, both flags depend on `sql_mode`."""

    name: Literal["mysql", "postgres", "sqlite"]
    ansi_quotes: bool = True
    backslash_escapes: bool = False


MYSQL = Dialect("mysql", ansi_quotes=False, backslash_escapes=True)
POSTGRESQL = Dialect("postgres")
SQLITE = Dialect("sqlite")


class Kind(enum.StrEnum):
    WORD = enum.auto()
    QUOTED_NAME = enum.auto()
    STRING = enum.auto()
    NUMBER = enum.auto()
    PLACEHOLDER = enum.auto()  # ?
    NUMBERED_PLACEHOLDER = enum.auto()  # $1
    VARIABLE = enum.auto()  # @name or @@name
    SYMBOL = enum.auto()
    COMMENT = enum.auto()
    VERSION_MARK = enum.auto()  # either end of /*!50000 ... */, whose contents MySQL executes
    ROWS = enum.auto()  # a run of constant rows; see `tokenize`
    META_COMMAND = enum.auto()  # a backslash command of psql


class Token(NamedTuple):
    kind: Kind
    text: str
    start: int

    @property
    def end(self) -> int:
        return self.start + len(self.text)

    @property
    def name(self) -> str:
        """The identifier, unquoted and in lower case. Empty for other kinds of token."""
        if self.kind is Kind.QUOTED_NAME:
            quote = self.text[-1]
            return self.text[1:-1].replace(quote * 2, quote).lower()
        return self.text.lower() if self.kind is Kind.WORD else ""


_KINDS: dict[str | None, Kind] = {kind.value: kind for kind in Kind}
_COMMENT_DELIMITER = re.compile(r"/\*|\*/")
_LETTER = r"[^\x00-@\[-^`{-\x7f]"  # A-Z, a-z, the underscore and everything outside ASCII


def tokenize(
    text: str, dialect: Dialect, *, fold_rows: bool = False, position: int = 0
) -> Iterator[Token]:
    """Yield everything but whitespace. Never fails: an unmatched quote is a SYMBOL.

    With `fold_rows`, constant rows after VALUES or a comma are one token, which keeps dumps cheap.
    """
    pattern = _pattern(dialect, fold_rows)
    in_version_comment = False
    while match := pattern.match(text, position):
        kind = _KINDS[match.lastgroup]
        start, position = match.span(kind)
        if kind is Kind.VERSION_MARK:
            opens = text[start] == "/"
            if not opens and not in_version_comment:  # as in SELECT */* comment */
                kind, position = Kind.SYMBOL, start + 1
            in_version_comment = opens
        elif kind is Kind.COMMENT and dialect.name == "postgres" and text[start] == "/":
            position = _nested_comment_end(text, start)
        yield Token(kind, text[start:position], start)


def string_value(token: Token, dialect: Dialect) -> str | None:
    """Decode a string literal. Returns None if that takes more than removing quotes."""
    text = token.text.replace("\\'", "''") if dialect.backslash_escapes else token.text
    quote = text[0]
    if quote == "$":
        length = text.index("$", 1) + 1
        return text[length:-length]
    if quote not in "'\"" or (dialect.backslash_escapes and "\\" in text):
        return None
    if quote == '"' and text != token.text:
        return None
    return text[1:-1].replace(quote * 2, quote)


def _nested_comment_end(text: str, start: int) -> int:
    depth = 0
    for delimiter in _COMMENT_DELIMITER.finditer(text, start):
        depth += 1 if delimiter[0] == "/*" else -1
        if not depth:
            return delimiter.end()
    return len(text)


def _quoted(quote: str, escapes: bool = False) -> str:
    content = rf"[^{quote}\\]+|\\." if escapes else f"[^{quote}]+"
    return f"{quote}(?>(?:{content}|{quote}{quote})*){quote}"


@functools.cache
def _pattern(dialect: Dialect, fold_rows: bool) -> re.Pattern[str]:
    string = _quoted("'", dialect.backslash_escapes)
    constant_row = rf"\((?>{string}|[\d.,\s]+|-\d|NULL)+\)"
    rules: dict[Kind, list[str]] = {  # in order of precedence
        Kind.VERSION_MARK: [],
        Kind.COMMENT: [r"/\*.*?\*/"],
        Kind.STRING: [f"[bBnNxX]?{string}"],
        Kind.QUOTED_NAME: [],
        Kind.NUMBER: [rf"(?>0x[\da-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)(?!{_LETTER})"],
        Kind.PLACEHOLDER: [r"\?"],
        Kind.NUMBERED_PLACEHOLDER: [],
        Kind.VARIABLE: [],
        Kind.WORD: [rf"(?:{_LETTER}+|[\d$])+"],
        Kind.ROWS: [rf"(?:(?:(?<=\sVALUES\s)|,\s*){constant_row})+"] if fold_rows else [],
        Kind.META_COMMAND: [],
        Kind.SYMBOL: [r"\S"],
    }
    if dialect.ansi_quotes:
        rules[Kind.QUOTED_NAME].append(_quoted('"'))
    else:
        rules[Kind.STRING].append(_quoted('"', dialect.backslash_escapes))
    if dialect.name == "mysql":
        rules[Kind.VERSION_MARK] += [r"/\*M?!(?:\d{5,6})?", r"\*/"]
        rules[Kind.COMMENT] += [r"--(?![^\x00- ])[^\n]*", r"#[^\n]*"]
        rules[Kind.QUOTED_NAME].append(_quoted("`"))
        rules[Kind.VARIABLE].append(r"@@?[\w$.]*")
    elif dialect.name == "postgres":
        dollar_quoted = rf"(?P<tag>\$(?:{_LETTER}(?:{_LETTER}|\d)*)?\$).*?(?P=tag)"
        rules[Kind.COMMENT].append(r"--[^\r\n]*")
        rules[Kind.STRING] += ["[eE]" + _quoted("'", escapes=True), dollar_quoted]
        rules[Kind.NUMBERED_PLACEHOLDER].append(r"\$\d+")
        rules[Kind.META_COMMAND].append(r"(?<![^\n])\\[^\n]*")
    else:
        rules[Kind.COMMENT].append(r"--[^\n]*")
        rules[Kind.QUOTED_NAME] += [_quoted("`"), r"\[[^\]]*\]"]
    groups = (f"(?P<{kind}>{'|'.join(options)})" for kind, options in rules.items() if options)
    return re.compile(rf"\s*+(?:{'|'.join(groups)})", re.DOTALL | re.ASCII)
