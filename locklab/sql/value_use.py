"""Tell the values that a statement merely copies from those that it may compare or compute with.

Only a few simple forms are known to copy a value. Everything else counts as *interpreted*, so
syntax that is missing here can make a search slower, but cannot hide a comparison.

>>> from locklab.sql import MYSQL, parse
>>> update = parse("UPDATE job SET note = 'a > b', at = NOW() WHERE due BETWEEN 5 AND ?", MYSQL)
>>> part = interpreted_part(update)
>>> part.literals, part.parameters, part.has_clock
(('5',), (0,), False)
>>> part.has_column({"due"}), part.has_column({"note", "at"})
(True, False)
"""

import functools
import itertools
from collections.abc import Set
from dataclasses import dataclass

from locklab.sql.statement import Statement
from locklab.sql.tokens import Kind

_LITERALS = Kind.STRING, Kind.NUMBER
_CLOCKS = "CLOCK", "CLOCK ( )", "CLOCK ( VALUE )"
_OFFSETS = "VALUE", "interval VALUE", "interval VALUE NAME"
_LOSSLESS_TYPES = "timestamp", "timestamptz", "json", "jsonb"
#: The expressions that copy a value, as `_form` spells them. A fixed offset from the clock counts
#: too, because the result is still a time.
_COPYING_FORMS = {
    *("VALUE", "NAME", "NAME . NAME", "NAME . NAME . NAME", *_CLOCKS),
    *(f"VALUE : : {name}" for name in _LOSSLESS_TYPES),
    *map(" ".join, itertools.product(_CLOCKS, "+-", _OFFSETS)),
}
_COMPARING_ROWS = "distinct", "distinctrow", "union", "intersect", "except", "group by"


@dataclass(frozen=True)
class InterpretedPart:
    """What is left of a statement without the expressions that only copy a value.

    Attributes:
        names: its identifiers and keywords, in lower case.
        literals: its strings and numbers, as they are written.
        parameters: the positions of its placeholders in the whole statement, from zero.
        has_clock: whether it calls a function such as NOW().
        has_unnamed_columns: whether it may use columns that it does not name, as in DISTINCT *.
    """

    names: frozenset[str]
    literals: tuple[str, ...]
    parameters: tuple[int, ...]
    has_clock: bool
    has_unnamed_columns: bool

    def has_column(self, columns: Set[str]) -> bool:
        """Whether the statement may interpret one of these columns."""
        return bool(columns if self.has_unnamed_columns else columns & self.names)


@functools.lru_cache(maxsize=4096)
def interpreted_part(statement: Statement) -> InterpretedPart:
    copied = {index for span in _copying_spans(statement) for index in span}
    tokens = [token for index, token in enumerate(statement.tokens) if index not in copied]
    has_star = statement.contains("* from", "* ,")
    return InterpretedPart(
        names=frozenset(token.name for token in tokens if token.name),
        literals=tuple(token.text for token in tokens if token.kind in _LITERALS),
        parameters=tuple(
            position for position, index in enumerate(statement.placeholders) if index not in copied
        ),
        has_clock=not copied.issuperset(statement.clock_calls),
        has_unnamed_columns=bool(statement.access.problem)
        or statement.contains("natural")
        or (has_star and _uses_its_output(statement)),
    )


def copying_assignments(statement: Statement) -> list[range]:
    """Return the token indexes of each `column = value` after SET that only copies its value."""
    words = statement.words
    if "set" not in words:
        return []
    spans = statement.split(",", words.index("set") + 1, ("where", "order", "limit", "returning"))
    return [span for span in spans if _form(statement, span).partition(" = ")[2] in _COPYING_FORMS]


def _copying_spans(statement: Statement) -> list[range]:
    if statement.access.problem or statement.access.compound:
        return []
    if statement.starts_with("select") and not _uses_its_output(statement):
        return _copying_outputs(statement, "select")
    # IGNORE, REPLACE and upserts compare the new values with those in the table's unique keys.
    if statement.starts_with("insert", "update") and not statement.contains("ignore", "on"):
        return [
            *_copying_insert(statement),
            *copying_assignments(statement),
            *_copying_outputs(statement, "returning"),
        ]
    return []


def _copying_insert(statement: Statement) -> list[range]:
    """Return the column list of INSERT ... VALUES, and the values that are only copied."""
    if not (statement.access.inserted_rows and statement.contains("values (")):
        return []
    keyword = statement.words.index("values")
    rows = statement.split(",", keyword + 1, ("returning",))
    values = [value for row in rows for value in statement.split(",", row.start + 1, (")",))]
    return [range(keyword), *(span for span in values if _form(statement, span) in _COPYING_FORMS)]


def _copying_outputs(statement: Statement, keyword: str) -> list[range]:
    """Return the expressions after SELECT or RETURNING that are only sent to the client."""
    if keyword not in statement.words:
        return []
    copying = []
    for span in statement.split(",", statement.words.index(keyword) + 1, ("from",)):
        expression, _, alias = _form(statement, span).partition(" as ")
        later_names = (token.name for token in statement.tokens[span.stop :])
        if alias and (alias != "NAME" or statement.tokens[span[-1]].name in later_names):
            continue  # ORDER BY or HAVING may refer to it
        if expression in _COPYING_FORMS:
            copying.append(span)
    return copying


def _uses_its_output(statement: Statement) -> bool:
    """Whether a query compares or keeps its output columns without naming them again."""
    sort_keys = (
        _form(statement, span)
        for index, word in enumerate(statement.words)
        if word == "by"
        for span in statement.split(",", index + 1, ("limit", ")"))
    )
    sorts_by_position = any(key.lstrip("( ").startswith("VALUE") for key in sort_keys)
    return sorts_by_position or statement.contains("into", *_COMPARING_ROWS)


def _form(statement: Statement, span: range) -> str:
    """Spell `NOW() + INTERVAL 5 DAY` as "CLOCK ( ) + interval VALUE NAME"."""
    parts = []
    for index in span:
        token, word = statement.tokens[index], statement.words[index]
        is_type = statement.words[index - 1] == ":"
        if index in statement.clock_calls:
            parts.append("CLOCK")
        elif token.kind in (*_LITERALS, Kind.PLACEHOLDER):
            parts.append("VALUE")
        elif token.name and word not in ("as", "interval") and not is_type:
            parts.append("NAME")
        else:
            parts.append(word)
    return " ".join(parts)
