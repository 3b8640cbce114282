"""Split a file of SQL into statements."""

import re
import unicodedata
from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from locklab.sql.statement import Statement, outline, parse
from locklab.sql.tokens import Dialect, Kind, Token, tokenize

#: The comments with which dbmate, goose, sql-migrate, MyBatis and Play divide a migration.
_MIGRATION_SECTION = re.compile(
    r"[-#\s]+(?:migrate:|\+goose\s+|\+migrate\s+|//\s*@|!)(up|down|undo)s?(?:\s.*)?", re.IGNORECASE
)
_END_OF_COPY = re.compile(r"\n\\\.\r?$", re.MULTILINE)
#: mariadb-dump starts with a client command in a comment that no server executes.
_SANDBOX_MARKS = ("/*m!999999", "/*!999999")
_SET_SQL_MODE = ("sql_mode =", "@@sql_mode =", "@@session.sql_mode =")
_TRUNCATED = "Check that the file is complete and that --dialect is right."


class ScriptStatement(str):
    """The text of a statement, and where it comes from.

    Attributes:
        script: the file that the user named, which is `file` or includes it.
        copy_data: the lines after COPY ... FROM stdin, without the end marker.
    """

    script: str
    file: str
    line: int
    dialect: Dialect
    copy_data: str | None = None

    @property
    def location(self) -> str:
        return f"{self.file}, line {self.line}"

    @property
    def head(self) -> Statement:
        """Enough of the statement to classify it. For an INSERT, that excludes the rows."""
        if self.startswith("INSERT "):
            return parse(self[:200].partition("(")[0], self.dialect)
        return outline(self, self.dialect)

    def with_text(self, text: str) -> ScriptStatement:
        statement = ScriptStatement(text)
        vars(statement).update(vars(self))
        return statement

    def __eq__(self, other: object) -> bool:
        """Also compare the data, because a database is reused if its statements are equal."""
        return super().__eq__(other) is True and self.copy_data == getattr(other, "copy_data", None)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__


def describe(sql: str, number: int) -> str:
    """Identify a statement in an error message, by its location or else by its number."""
    where = sql.location if isinstance(sql, ScriptStatement) else f"statement {number}"
    text = " ".join(sql[:1000].encode("utf8", "replace").decode().split())
    text = "".join(character if character.isprintable() else "?" for character in text)
    return f'{where}, "{text[:120]}{"..." * (len(text) > 120)}"'


def invisible_character_hint(sql: str, dialect: Dialect) -> str:
    """Name a character, such as a no-break space, that the server takes for part of a word."""
    for token in tokenize(sql, dialect, fold_rows=True):
        for offset, character in enumerate(token.text if token.kind is Kind.WORD else ""):
            if unicodedata.category(character) in ("Zs", "Zl", "Zp", "Cf"):
                before = " ".join(sql[: token.start + offset].split()[-2:])
                place = f'after "{before[-40:]}"' if before else "at its start"
                return (
                    f"The statement has an invisible {unicodedata.name(character).lower()} "
                    f"(U+{ord(character):04X}) {place}, perhaps copied from a web page. "
                    "Replace each one with an ordinary space, or delete it."
                )
    return ""


def split(text: str, dialect: Dialect) -> Iterator[str]:
    """Yield the text between semicolons, without comments and psql's backslash commands.

    MySQL's executable comments are kept. A result may be empty.
    """
    parts: list[str] = []
    start = 0
    for token in tokenize(text, dialect, fold_rows=True):
        if token.text == ";" or token.kind in (Kind.COMMENT, Kind.META_COMMAND):
            parts.append(text[start : token.start])
            start = token.end
        if token.text == ";":
            yield " ".join(parts).strip()
            parts = []
    yield " ".join([*parts, text[start:]]).strip()


class Piece(NamedTuple):
    """A statement without its comments, or a command for the client, such as `source`."""

    text: str
    line: int
    is_command: bool = False
    copy_data: str | None = None
    dialect: Dialect | None = None


class ScriptError(Exception):
    """A script cannot be split. The message starts with the line number."""


class Scanner:
    """Splits a file as the mysql and psql clients do, and skips the sections of down migrations."""

    def __init__(self, text: str, dialect: Dialect) -> None:
        self._text, self._dialect = text, dialect
        self._is_mysql = dialect.name == "mysql"
        self._delimiter = ";"
        self._in_down_section = False
        self._position, self._line = 0, 1

    def __iter__(self) -> Iterator[Piece]:
        while token := next(self._tokens(), None):
            self._advance(token.start)
            piece = self._read(token)
            if piece and piece.text and not self._in_down_section:
                yield piece

    def _tokens(self) -> Iterator[Token]:
        return tokenize(self._text, self._dialect, fold_rows=True, position=self._position)

    def _advance(self, position: int) -> str:
        passed = self._text[self._position : position]
        self._position, self._line = position, self._line + passed.count("\n")
        return passed

    def _through(self, end: str) -> str:
        index = self._text.find(end, self._position)
        return self._advance(len(self._text) if index < 0 else index + len(end)).strip()

    def _error(self, problem: str) -> ScriptError:
        return ScriptError(f"line {self._line}: {problem}")

    def _read(self, first: Token) -> Piece | None:
        line, word = self._line, first.text.lower() if self._is_mysql else ""
        # Between statements, MariaDB's client needs no space after the dashes.
        if self._text.startswith(("--", "#"), first.start):
            if section := _MIGRATION_SECTION.fullmatch(self._through("\n")):
                self._in_down_section = section[1].lower() != "up"
        elif first.kind is Kind.COMMENT:
            self._advance(first.end)
        elif word in _SANDBOX_MARKS:
            self._through("*/")
        elif word == "delimiter":
            self._change_delimiter()
        elif word in ("source", "system") or first.text[0] == "\\":
            return Piece(self._through("\n").removesuffix(self._delimiter), line, is_command=True)
        elif word == "use":  # The delimiter is optional.
            *_, name = islice(self._tokens(), 2)
            return Piece(self._advance(name.end), line)
        else:
            return self._statement(first)
        return None

    def _change_delimiter(self) -> None:
        line = self._line
        arguments = self._through("\n")[len("delimiter") :].split()
        self._delimiter = arguments[0].strip("'\"`") if arguments else ""
        if not self._delimiter:
            raise ScriptError(f"line {line}: DELIMITER needs an argument, as in DELIMITER //")

    def _statement(self, first: Token) -> Piece:
        line = self._line
        sql, dialect = self._until_delimiter(), self._dialect
        if (self._is_mysql and first.name == "set") or first.kind is Kind.VERSION_MARK:
            self._dialect = _dialect_after(outline(sql, self._dialect))
        has_data = first.name == "copy" and outline(sql, self._dialect).contains("from stdin")
        return Piece(sql, line, copy_data=self._copy_data() if has_data else None, dialect=dialect)

    def _find_delimiter(self, token: Token) -> int:
        """Return its position or -1. It can be part of a token, as in END$$, or span several."""
        if token.text in ("'", '"', "`"):
            raise self._error(f"this statement has an unclosed {token.text}. {_TRUNCATED}")
        if token.kind in (Kind.STRING, Kind.QUOTED_NAME, Kind.ROWS):
            return -1
        return self._text.find(self._delimiter, token.start, token.end + len(self._delimiter) - 1)

    def _is_line_continuation(self, token: Token) -> bool:
        """The mysql client discards a backslash at the end of a line."""
        return self._is_mysql and self._text.startswith(("\\\n", "\\\r\n"), token.start)

    def _until_delimiter(self) -> str:
        text, delimiter, start = self._text, self._delimiter, self._position
        parts: list[str] = []
        is_incomplete = False
        for token in self._tokens():
            if token.kind is Kind.COMMENT or self._is_line_continuation(token):
                if _MIGRATION_SECTION.fullmatch(token.text.strip()):
                    self._advance(token.start)
                    return " ".join([*parts, text[start : token.start]]).strip()
                parts.append(text[start : token.start])
                start = token.end
            elif (end := self._find_delimiter(token)) >= 0:
                sql = " ".join([*parts, text[start:end]]).strip()
                is_incomplete = delimiter == ";" and _has_open_body(sql, self._dialect)
                if not is_incomplete:
                    self._advance(end + len(delimiter))
                    return sql
        sql = " ".join([*parts, text[start:]]).strip()
        if is_incomplete and _has_open_body(sql, self._dialect):
            raise self._error(f"the body of this definition has no end. {_TRUNCATED}")
        self._advance(len(text))
        return sql

    def _copy_data(self) -> str:
        end = _END_OF_COPY.search(self._text, self._position)
        if not end:
            raise self._error(f"the data of this COPY does not end with \\. {_TRUNCATED}")
        rest_of_line, _, data = self._text[self._position : end.start() + 1].partition("\n")
        if any(split(rest_of_line, self._dialect)):
            raise self._error("a statement follows COPY on the same line. Move it after the data.")
        self._advance(end.end())
        return data


def _dialect_after(statement: Statement) -> Dialect:
    """Return the lexical rules after a MySQL statement, which may set `sql_mode`."""
    dialect = statement.dialect
    if statement.verb == "SET":
        for index, value in enumerate(statement.tokens[2:]):
            if statement.starts_with(*_SET_SQL_MODE, at=index):
                mode = value.text.upper()
                dialect = Dialect("mysql", "ANSI" in mode, "NO_BACKSLASH_ESCAPES" not in mode)
    return dialect


def _has_open_body(sql: str, dialect: Dialect) -> bool:
    """Whether the text ends inside a stored program. Migration tools do not use DELIMITER."""
    if sql[:6].upper() != "CREATE":
        return False
    statement = outline(sql, dialect)
    if not statement.defines_stored_program:
        return False
    blocks = parentheses = 0
    words = (*statement.words, "")
    for previous, word, following in zip(words, words[1:], words[2:], strict=False):
        parentheses += (word == "(") - (word == ")")
        if not parentheses and previous != ".":
            blocks += word in ("begin", "case") and previous != "end"
            blocks -= word == "end" and following not in ("if", "loop", "while", "repeat", "for")
    return blocks > 0 or parentheses > 0
