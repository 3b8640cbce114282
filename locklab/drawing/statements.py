"""Find the rows that an SQL statement reads, writes or locks, as far as a trace shows them.

A row is recognized only if the statement selects it by its primary key or returns that key.
"""

from collections.abc import Iterator
from itertools import islice

from locklab.engine.model import resp
from locklab.engine.model.commands import Command, ServerReply
from locklab.engine.model.contents import scan
from locklab.engine.model.formatting import format_value
from locklab.engine.model.store import Contents, Key
from locklab.engine.model.transitions import Transition
from locklab.sql.access import Access
from locklab.sql.statement import parse


def completed_commands(transition: Transition) -> Iterator[tuple[Command, bytes]]:
    """Yield the step's own command and then those that it unblocks, each with its reply."""
    unblocked = [turn.unblocked for turn in transition.turns if turn.unblocked]
    for command, reply in [(transition.command, transition.reply), *unblocked]:
        if command is not None and isinstance(reply, bytes):
            yield command, reply


def access_of(command: Command) -> Access:
    """Analyse a statement with its parameters filled in. The result is empty if that fails."""
    if command.statement is None:
        return Access()
    access = parse(str(command), command.statement.dialect).access
    return Access() if access.problem else access


def wrote_rows(reply: bytes) -> bool:
    """Whether a write found a row. MySQL reports 0 rows if their values stay the same."""
    if isinstance(reply, ServerReply) and reply.wrote:
        return True
    value = resp.decode(reply)
    return isinstance(value, int | list) and bool(value)


def selected_row(command: Command, contents: Contents) -> str:
    """Return the name of the row that the WHERE clause selects by its primary key, or ""."""
    fixed = access_of(command).fixed_columns
    return _row_named(command, {column: str(value) for column, value in fixed.items()}, contents)


def returned_row_names(command: Command, reply: bytes, contents: Contents) -> list[str]:
    """Return the names of the rows in the result of a SELECT."""
    if not resp.decode(reply):
        return []
    if row := selected_row(command, contents):
        return [row]
    rows = returned_rows(command, reply, contents)
    return [name for row in rows if (name := _row_named(command, row, contents))]


def returned_rows(command: Command, reply: bytes, contents: Contents) -> list[dict[str, str]]:
    """Return the result of a SELECT by column name, or nothing if the names are unknown."""
    columns, rows = selected_columns(command, contents), resp.decode(reply)
    if not columns or not isinstance(rows, list):
        return []
    return [
        dict(zip(columns, map(_text, row), strict=True))
        for row in rows
        if isinstance(row, list) and len(row) == len(columns)
    ]


def selected_columns(command: Command, contents: Contents) -> tuple[str, ...]:
    """Return the columns that a SELECT from one table returns, or nothing for expressions."""
    selected = command.statement.select_list if command.statement else ()
    names = tuple(item.rpartition(".")[2].strip('`"').lower() for item in selected)
    if names == ("*",):
        row = next((row.table_row for _, row in _table(command, contents)), None)
        return row.columns if row else ()
    return names if all(name.isidentifier() for name in names) else ()


def first_rows(command: Command, contents: Contents, count: int) -> dict[str, Key]:
    """Return up to `count` committed rows of a statement's only table, by name."""
    return dict(islice(_table(command, contents), count))


def _row_named(command: Command, values: dict[str, str], contents: Contents) -> str:
    for name, row in _table(command, contents):  # any row tells us the columns of the key
        if row.named_by and all(column in values for column in row.named_by):
            key = " ".join(values[column] for column in row.named_by)
            return f"{name.partition(' ')[0]} {key}"
        break
    return ""


def _table(command: Command, contents: Contents) -> Iterator[tuple[str, Key]]:
    """Yield the committed rows of a statement's only table."""
    access = access_of(command)
    if access.target and not access.compound:
        prefix = f"{command.store}.{access.target} "
        entries = scan(contents, lambda page: page.prefix == prefix)
        yield from (entry for entry in entries if entry[0].startswith(prefix))


def _text(value: object) -> str:
    if value is None:
        return "NULL"
    return format_value(value) if isinstance(value, bytes) else str(value)
