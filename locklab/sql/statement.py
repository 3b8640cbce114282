"""A parsed SQL statement.

Queries and writes are analysed through a syntax tree (`Statement.access`). Utility statements,
such as SET and SAVEPOINT, have no useful tree in sqlglot and are recognised by their tokens.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from itertools import dropwhile

from locklab.sql.access import Access
from locklab.sql.tokens import Dialect, Kind, Token, tokenize

#: Replace the tokens from the first index up to, but excluding, the second with this text.
Edit = tuple[int, int, str]

_NOT_CODE = (Kind.COMMENT, Kind.VERSION_MARK)
_MASKS = {Kind.STRING: "?", Kind.ROWS: "?", Kind.QUOTED_NAME: '""'}
_CLOCKS_WITHOUT_PARENTHESES = {
    *("current_date", "current_time", "current_timestamp", "localtime", "localtimestamp"),
}
_MYSQL_UTC_CLOCKS = {"utc_date", "utc_time", "utc_timestamp"}
_CLOCKS = {
    "mysql": {
        *("now", "sysdate", "curdate", "curtime"),
        *_MYSQL_UTC_CLOCKS,
        *_CLOCKS_WITHOUT_PARENTHESES,
    },
    "postgres": {
        "now",
        "clock_timestamp",
        "statement_timestamp",
        "transaction_timestamp",
        *_CLOCKS_WITHOUT_PARENTHESES,
    },
    "sqlite": _CLOCKS_WITHOUT_PARENTHESES,
}
_SEQUENCE_CALLS = {"next": "nextval", "previous": "lastval"}  # as in NEXT VALUE FOR
#: After these words, `name (...)` is a name with a column list and not a function call.
_BEFORE_NAME = {"key", "index", "into", "table", "references"}
_STORED_PROGRAMS = {"function", "procedure", "trigger", "event", "rule"}
_OTHER_OBJECTS = {
    *("table", "view", "index", "sequence", "type", "domain", "schema", "database", "extension"),
    *("policy", "statistics", "cast", "operator", "collation", "user", "role"),
}
_UTILITY_VERBS = {
    *("BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT", "SAVEPOINT", "RELEASE"),
    *("SET", "RESET", "SHOW", "USE", "DEALLOCATE", "LOCK", "UNLOCK", "FETCH", "MOVE", "CLOSE"),
    *("CREATE", "ALTER", "DROP", "TRUNCATE", "RENAME"),
}


@dataclass(frozen=True)
class Statement:
    """The original text of a statement, and facts about it that are computed on demand.

    Attributes:
        tokens: without comments and surrounding semicolons.
    """

    text: str
    dialect: Dialect
    tokens: tuple[Token, ...] = field(compare=False, repr=False)

    @cached_property
    def words(self) -> tuple[str, ...]:
        """Each token in lower case. Strings appear as `?` and quoted names as `""`."""
        return tuple(_MASKS.get(token.kind) or token.text.lower() for token in self.tokens)

    @cached_property
    def verb(self) -> str:
        """The first keyword in upper case, or an empty string if there is none.

        MySQL's `SET TRANSACTION ...; BEGIN` is a single step, and counts as BEGIN.
        """
        if self.dialect.name == "mysql" and self.starts_with("set transaction"):
            *settings, last = self.parts
            if len(settings) == 1 and last.starts_with("begin", "start transaction"):
                return "BEGIN"
        first = next((token for token in self.tokens if token.text != "("), None)
        return first.text.upper() if first and first.kind is Kind.WORD else ""

    @cached_property
    def parts(self) -> tuple[Statement, ...]:
        """The individual statements of a multi-statement query."""
        return tuple(parse(self._text_of(span), self.dialect) for span in self.split(";", 0, ()))

    @cached_property
    def select_list(self) -> tuple[str, ...]:
        """The text of each output expression of a statement that starts with SELECT."""
        if not self.starts_with("select"):
            return ()
        start = 2 if self.starts_with("distinct", "sql_calc_found_rows", at=1) else 1
        spans = self.split(",", start, ("from", "where", "order", "limit", "union"))
        return tuple(map(self._text_of, spans))

    def arguments(self, call: int) -> list[range]:
        """The token indexes of each argument of one of the `calls`."""
        return list(self.split(",", call + 2, (")",)))

    def _text_of(self, span: range) -> str:
        return self.text[self.tokens[span[0]].start : self.tokens[span[-1]].end]

    def split(self, separator: str, start: int, terminators: Sequence[str]) -> Iterator[range]:
        """Split the tokens from `start` onwards at the separators outside parentheses."""
        depth = 0
        for index, word in enumerate((*self.words[start:], ""), start):
            if not word or (not depth and (word == separator or word in terminators)):
                if start < index:
                    yield range(start, index)
                if word != separator:
                    return
                start = index + 1
            depth += (word == "(") - (word == ")")

    @cached_property
    def names(self) -> frozenset[str]:
        """All identifiers and keywords, and so a superset of the tables that are referenced."""
        return frozenset(token.name for token in self.tokens) - {""}

    @cached_property
    def sources(self) -> tuple[Token, ...]:
        """The token after each FROM and JOIN. Unlike `access`, this works for any syntax."""
        pairs = zip(self.words, self.tokens[1:], strict=False)
        return tuple(token for previous, token in pairs if previous in ("from", "join"))

    @cached_property
    def variables(self) -> tuple[str, ...]:
        """MySQL's user and system variables, with their @ or @@."""
        return tuple(token.text.lower() for token in self.tokens if token.kind is Kind.VARIABLE)

    @cached_property
    def calls(self) -> dict[int, str]:
        """Function names by token index. Includes keywords before a parenthesis, such as IN."""
        clocks = _CLOCKS_WITHOUT_PARENTHESES
        if self.dialect.name == "mysql":
            clocks = clocks | _MYSQL_UTC_CLOCKS
        words = ("", *self.words, "")
        return {
            index: token.name
            for index, token in enumerate(self.tokens)
            if words[index + 1] in clocks
            or (words[index + 2] == "(" and token.name and words[index] not in _BEFORE_NAME)
        } | {
            index: _SEQUENCE_CALLS[word]
            for index, word in enumerate(self.words)
            if word in _SEQUENCE_CALLS and self.starts_with("value for", at=index + 1)
        }

    def calls_without_arguments(self, *names: str) -> list[int]:
        """The index of the first of the three tokens of each `name()`."""
        return [
            index
            for index, name in self.calls.items()
            if name in names and self.starts_with("( )", at=index + 1)
        ]

    @cached_property
    def functions(self) -> frozenset[str]:
        return frozenset(self.calls.values())

    @cached_property
    def clock_calls(self) -> dict[int, str]:
        """The `calls` that return the start time of the statement or of its transaction."""
        return {
            index: name
            for index, name in self.calls.items()
            if name in _CLOCKS[self.dialect.name]
            or self.starts_with("unix_timestamp ( )", at=index)
        }

    @cached_property
    def placeholders(self) -> tuple[int, ...]:
        """The token index of each `?`."""
        return tuple(i for i, token in enumerate(self.tokens) if token.kind is Kind.PLACEHOLDER)

    @cached_property
    def access(self) -> Access:
        """What the statement reads, writes and locks."""
        if self.starts_with("begin not atomic"):
            return Access(problem="it is a compound statement")
        if self.verb in ("EXPLAIN", "DESCRIBE", "DESC"):
            executes = self.contains("analyze", "analyse")
            return Access(problem="EXPLAIN ANALYZE executes its statement" if executes else None)
        if not self.tokens or self.verb in _UTILITY_VERBS:
            return Access()
        from locklab.sql.analysis import analyse

        return analyse(self)

    @cached_property
    def defines_stored_program(self) -> bool:
        """Whether it creates code that runs inside the server, such as a trigger."""
        if self.verb != "CREATE":
            return False
        kind = next((word for word in self.words if word in _STORED_PROGRAMS | _OTHER_OBJECTS), "")
        return kind in _STORED_PROGRAMS

    def starts_with(self, *phrases: str, at: int = 0) -> bool:
        """Whether one of the phrases, which are `words` separated by spaces, begins at a token."""
        if at == 0:
            return self._phrase.startswith(tuple([f" {phrase} " for phrase in phrases]))
        sequences = (tuple(phrase.split()) for phrase in phrases)
        return any(self.words[at : at + len(words)] == words for words in sequences)

    def contains(self, *phrases: str) -> bool:
        return any(f" {phrase} " in self._phrase for phrase in phrases)

    def is_exactly(self, *phrases: str) -> bool:
        return self._phrase.strip() in phrases

    @cached_property
    def _phrase(self) -> str:
        return f" {' '.join(self.words)} "

    def rewrite(self, edits: Iterable[Edit]) -> str:
        """Apply edits that do not overlap, and leave the rest of the text as it is."""
        parts, position = [], 0
        for first, stop, replacement in sorted(edits):
            parts += [self.text[position : self.tokens[first].start], replacement]
            position = self.tokens[stop - 1].end
        return "".join(parts) + self.text[position:]

    def fill(self, replacements: Iterable[str]) -> str:
        """Replace the placeholders in order."""
        pairs = zip(self.placeholders, replacements, strict=False)
        return self.rewrite((index, index + 1, text) for index, text in pairs)

    def display(self, parameters: Sequence[object] = (), *, comments: bool = True) -> str:
        """Format the statement on one line with its parameters. Line comments are dropped."""
        values = map(literal, parameters)
        parts, position = [], 0
        for token in self._all_tokens if comments else self.tokens:
            text = next(values, "?") if token.kind is Kind.PLACEHOLDER else token.text
            if token.kind is Kind.COMMENT:
                if not text.startswith("/*"):
                    continue
                text = " ".join(text.split())
            parts.append(f" {text}" if token.start > position else text)
            position = token.end
        return "".join(parts).strip()

    @cached_property
    def _all_tokens(self) -> tuple[Token, ...]:
        return tuple(tokenize(self.text, self.dialect))

    def __str__(self) -> str:
        return self.display()


@lru_cache(maxsize=4096)
def parse(text: str, dialect: Dialect) -> Statement:
    """Parse a statement. Never fails: see `Statement.access.problem`.

    >>> from locklab.sql import MYSQL
    >>> parse("/* don't wait */ UPDATE IGNORE `item` SET stock = 0", MYSQL).access.target
    'item'
    """
    return Statement(text, dialect, _code(tokenize(text, dialect)))


def outline(text: str, dialect: Dialect) -> Statement:
    """Like `parse`, for the statements of a dump: skips constant rows and caches nothing."""
    return Statement(text, dialect, _code(tokenize(text, dialect, fold_rows=True)))


def literal(value: object) -> str:
    """Format a parameter as a standard SQL literal."""
    if value is None:
        return "NULL"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, bytes):
        return f"x'{value.hex()}'"
    return str(int(value)) if isinstance(value, bool) else str(value)


def _code(tokens: Iterable[Token]) -> tuple[Token, ...]:
    code = [token for token in tokens if token.kind not in _NOT_CODE]
    while code and code[-1].text == ";":
        code.pop()
    return tuple(dropwhile(lambda token: token.text == ";", code))
