"""Label an SQL statement with what it does and the condition that decides whether it does it.

    UPDATE customers SET credit = 70 WHERE id = 1 AND fence = 1

becomes "writes", "credit = 70", "if fence = 1". The primary key only selects the row, which is
named ("in customers 1") unless it is the table's only one. No other condition is ever left out.
"""

import re
from collections.abc import Iterator

from locklab.drawing.statements import access_of, first_rows, selected_row
from locklab.engine.model.commands import Command
from locklab.engine.model.store import Contents
from locklab.sql.statement import Statement, parse
from locklab.sql.tokens import Kind

_AFTER_WHERE = ("group", "having", "order", "limit", "for", "lock", "returning")
_RELATIVE = re.compile(r"^(\w+) = \1 ([+-]) ([\w.]+)$")
_NAMES_MAX = 2  # of columns and rows; a SELECT that needs more is labelled with its table
_VALUES_MAX = 24  # characters; the lane of the new row shows longer values


def sql_label(command: Command, contents: Contents) -> list[str]:
    """Return the label's lines, or nothing for a statement such as a join, which has no label."""
    assert command.statement is not None
    sql, access = parse(str(command), command.statement.dialect), access_of(command)
    if sql.verb in ("BEGIN", "START", "COMMIT", "ROLLBACK"):
        return [str(command).replace(" ISOLATION LEVEL", "")]
    if not access.target or access.compound or sql.contains("group by", "having"):
        return []
    if sql.verb == "INSERT":
        return _insert(sql, access.target)

    row, rows = selected_row(command, contents), first_rows(command, contents, 2)
    target = row.partition(".")[2] or access.target
    place = [] if list(rows) == [row] else [f"in {target}"]
    key = next(iter(rows.values())).named_by if row else ()
    first_word = "if" if row else "where"
    conditions = [
        f"{'and' if index else first_word} {condition}"
        for index, condition in enumerate(_conditions(sql, key))
    ]
    if sql.verb == "UPDATE":
        return _assignments(sql) + place + conditions
    if sql.verb == "DELETE":
        return [f"deletes {target}" if row else f"deletes from {target}", *conditions]
    if sql.verb == "SELECT":
        columns = [_text(sql, span) for span in sql.split(",", 1, ("from",))]
        if len(columns) + len(place) > _NAMES_MAX or columns in (["*"], ["1"]):
            columns, place = [target], []
        return [f"reads {', '.join(columns)}", *place, *conditions, *_rest(sql, "for", "lock")]
    return []


def _insert(sql: Statement, table: str) -> list[str]:
    if not sql.starts_with("insert into") or not sql.contains("values"):
        return []
    rows = sql.split(",", _find(sql, "values") + 1, ("on", "returning"))
    values = ", ".join(_text(sql, span) for span in rows)
    action = f"inserts {values}" if len(values) <= _VALUES_MAX else "inserts"
    return [action, f"into {table}", *_rest(sql, "on")]


def _assignments(sql: Statement) -> list[str]:
    """Word the SET clause, so that arithmetic in the database differs from writing a value."""
    spans = sql.split(",", _find(sql, "set") + 1, ("where", *_AFTER_WHERE))
    assignments = [_RELATIVE.sub(r"\1 \2= \3", _text(sql, span)) for span in spans]
    match " ".join(assignments).split(" "):
        case [column, "+=", amount]:
            return [f"adds {amount} to {column}"]
        case [column, "-=", amount]:
            return [f"subtracts {amount} from {column}"]
    return ["writes", *assignments]


def _conditions(sql: Statement, key: tuple[str, ...]) -> Iterator[str]:
    """The parts of the WHERE clause, except those that give the primary key its value."""
    missing = set(key)
    for span in sql.split("and", _find(sql, "where") + 1, _AFTER_WHERE):
        condition = _text(sql, span)
        column = condition.partition("=")[0].strip().lower()
        if column in missing and sql.words[span[-2]] == "=":
            missing.remove(column)
        else:
            yield condition


def _find(sql: Statement, *keywords: str) -> int:
    """The index of the first of the keywords outside parentheses, or of the statement's end."""
    return next(sql.split(";", 0, keywords)).stop


def _rest(sql: Statement, *keywords: str) -> list[str]:
    """The text from one of the keywords to the end, if there is any."""
    span = range(_find(sql, *keywords), len(sql.tokens))
    return [_text(sql, span)] if span else []


def _text(sql: Statement, span: range) -> str:
    """The text of some tokens, without the quotes and table names that an ORM adds to columns."""
    text = ""
    for index in span:
        token = sql.tokens[index]
        if text and token.start > sql.tokens[index - 1].end:
            text += " "
        is_qualifier = token.name and sql.words[index + 1 : index + 2] == (".",)
        is_its_dot = token.text == "." and sql.tokens[index - 1].name
        if not is_qualifier and not is_its_dot:
            text += token.name if token.kind is Kind.QUOTED_NAME else token.text
    return text
