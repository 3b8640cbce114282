"""Match a Python worker's values to the placeholders of its statement.

The stores know only `?` and the database's own placeholders. The styles of PDO and of Python's
drivers are rewritten to `?`, but only in a call that could mean nothing else. So `a %s` is still a
modulo operation if the statement has a `?`, or if the call has no values.
"""

import functools
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from locklab.sql import SQLITE, Statement
from locklab.sql.tokens import Kind


class BindingError(Exception):
    """The values do not fit the placeholders."""


class Marker(NamedTuple):
    """A `%s`, `%(name)s` or `:name`, which spans the tokens from `first` to before `stop`."""

    first: int
    stop: int
    text: str

    @property
    def name(self) -> str:
        """Empty for `%s`."""
        return self.text[1:] if self.text[0] == ":" else self.text[2:-2]


def bind(statement: Statement, arguments: Sequence[Any]) -> tuple[str, Sequence[Any]]:
    """Return SQL that the store understands, and its values in order.

    >>> from locklab.sql import POSTGRESQL, parse
    >>> bind(parse("SELECT :a::int, ':b', :a", POSTGRESQL), [{"a": 1}])
    ("SELECT ?::int, ':b', ?", [1, 1])

    Args:
        arguments: the values, or one list, tuple or dict that contains them.
    """
    values = arguments
    if len(arguments) == 1 and isinstance(arguments[0], Mapping):
        if arguments[0]:
            return _bind_by_name(statement, arguments[0])
        values = ()
    elif len(arguments) == 1 and isinstance(arguments[0], list | tuple):
        values = arguments[0]
    sql, expected = statement.text, _native_count(statement)
    unnamed = [marker for marker in markers(statement) if not marker.name]
    if unnamed and values and not expected:
        sql, expected = _with_question_marks(statement, unnamed), len(unnamed)
    # SQLite has further styles, such as ?1 and @name, so it does its own counting.
    if len(values) != expected and statement.dialect != SQLITE:
        raise BindingError(_wrong_count(statement, expected, len(values)))
    return sql, values


@functools.lru_cache(maxsize=1024)
def markers(statement: Statement) -> tuple[Marker, ...]:
    """Find what may be a placeholder in another style than `?`."""
    return tuple(_find_markers(statement))


def _find_markers(statement: Statement) -> Iterator[Marker]:
    tokens = statement.tokens
    for index, token in enumerate(tokens[:-1]):
        if token.text not in (":", "%") or tokens[index + 1].start != token.end:
            continue
        before = statement.text[token.start - 1 : token.start]
        following = [each.text for each in tokens[index + 1 : index + 5]]
        if token.text == ":":
            is_cast_or_slice = before == ":" or before.isalnum()  # as in a::int and a[1:n]
            if tokens[index + 1].kind is Kind.WORD and not is_cast_or_slice:
                yield Marker(index, index + 2, f":{following[0]}")
        elif before != "%":
            match following:
                case ["s", *_]:
                    yield Marker(index, index + 2, "%s")
                case ["(", name, ")", "s"]:
                    yield Marker(index, index + 5, f"%({name})s")


def _native_count(statement: Statement) -> int:
    """Return how many values its `?` and `$1` placeholders need."""
    numbered = (token for token in statement.tokens if token.kind is Kind.NUMBERED_PLACEHOLDER)
    return max([len(statement.placeholders), *(int(token.text[1:]) for token in numbered)])


def _bind_by_name(statement: Statement, given: Mapping[Any, Any]) -> tuple[str, list[Any]]:
    values = {str(name).removeprefix(":"): value for name, value in given.items()}
    named = [marker for marker in markers(statement) if marker.name]
    if _native_count(statement) or not named:
        raise BindingError(
            "The values are in a dict, so write every placeholder as :name, without quotes. To "
            "store the dict itself, pass json.dumps(...) of it."
        )
    for marker in named:
        if marker.name not in values:
            raise BindingError(
                f"The dict has no value for {marker.text}. Add the key {marker.name!r}."
            )
    if unused := sorted(values.keys() - {marker.name for marker in named}):
        raise BindingError(
            f"The statement has no placeholder for the key {unused[0]!r}. Remove the key, or "
            f"write :{unused[0]} in the statement, without quotes."
        )
    return _with_question_marks(statement, named), [values[marker.name] for marker in named]


def _with_question_marks(statement: Statement, replaced: Sequence[Marker]) -> str:
    sql = statement.rewrite((marker.first, marker.stop, "?") for marker in replaced)
    # With these placeholders, Python's drivers read %% as %, even inside a string.
    return sql.replace("%%", "%") if replaced[0].text[0] == "%" else sql


def _wrong_count(statement: Statement, expected: int, given: int) -> str:
    if given < expected:
        advice = "Pass one value for each placeholder."
    elif not expected and (named := markers(statement)):
        advice = f"For {named[0].text}, pass a dict, as in {{{named[0].name!r}: 1}}."
    elif statement.contains("in ( ? )", "in ( % s )"):
        advice = "Write one ? for each value, also in a list: IN (?, ?)."
    else:
        advice = "Write one ? for each value, without quotes."
    placeholders = f"{expected} placeholder{'s' * (expected != 1)}"
    return f"The statement has {placeholders}, but got {given} value{'s' * (given != 1)}. {advice}"
