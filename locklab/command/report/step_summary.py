"""Fit a step on a line: the columns that the workers race for, instead of whole rows."""

import re
from collections.abc import Sequence
from typing import Any

from locklab.command.report.races import Operation, rows_in
from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.model.formatting import ELLIPSIS, shortened
from locklab.engine.model.redaction import without_secrets
from locklab.engine.model.trace import Step

#: A reply of up to this length is shown whole.
_SHORT = 40
#: A word is never wrapped, so a longer one, such as a job's payload, would overflow its line.
_MAX_WORD_LENGTH = 72
_LONG_WORD = re.compile(rf"\S{{{_MAX_WORD_LENGTH},}}")
#: Eloquent adds these to every UPDATE and INSERT.
_TOUCH = re.compile(r""", ([`"]?\w+[`"]?\.)?[`"]?updated_at[`"]? = '[^']*'""")
_STAMPS = re.compile(r""", .updated_at., .created_at.\) values \((.*), '[^']*', '[^']*'\)""")
_COLUMN_LIST = re.compile(r"(?i)^(insert[^(]*)\([^)]*\)(?= values)")
#: The class and the start of the message of an exception that a program stores or logs.
_EXCEPTION = re.compile(r"\b\w+(Exception|Error): .{0,80}")
_QUOTED_NAME = re.compile(r"('(?:[^'\\]|\\.)*')|`(\w+)`")


def summarize(step: Step, accesses: Sequence[Operation], width: int) -> str:
    """Return the command and its reply, in about `width` characters."""
    step = step.redacted()
    command = step.command or step.spoken
    if step.move.kind == moves.TIME:
        return shortened("; ".join([command.strip("()"), *step.notes]), width)
    reply = without_secrets(_rows(step, accesses)) or step.reply
    reply = reply and f" -> {clipped(reply, width - min(len(command), width // 2) - len(' -> '))}"
    room = width - len(reply)
    if step.transition.command and step.transition.command.statement:
        command = _compacted(command, room)
    text = shortened_command(command, room) + reply
    return _LONG_WORD.sub(lambda word: shortened(word[0], _MAX_WORD_LENGTH), text)


def _compacted(sql: str, room: int) -> str:
    """Remove the parts of a statement that say the least, until it fits."""
    sql = _TOUCH.sub(f" {ELLIPSIS}", sql)
    sql = _STAMPS.sub(rf", {ELLIPSIS}) values (\1, {ELLIPSIS})", sql)
    if len(sql) > room:
        sql = _QUOTED_NAME.sub(lambda match: match[1] or match[2], sql)
    if len(sql) > room:
        sql = _COLUMN_LIST.sub(rf"\1({ELLIPSIS})", sql, count=1)
    return sql


def shows_error(step: Step) -> bool:
    return step.reply.startswith("(error)") or _EXCEPTION.search(step.command) is not None


def shortened_command(command: str, width: int) -> str:
    """Shorten a command, but keep an exception in it, such as the one that a failed job stores."""
    text, exception = shortened(command, width), _EXCEPTION.search(command)
    if exception is None or exception[0] in text:
        return text
    before = shortened(command[: exception.start()], max(width - len(exception[0]), _SHORT))
    return f"{before}{exception[0]}{ELLIPSIS * (exception.end() < len(command))}"


def clipped(text: str, width: int) -> str:
    """Keep the start, which says the most about an error or a line of code."""
    return text if len(text) <= width else text[: max(width - len(ELLIPSIS), 0)] + ELLIPSIS


def _rows(step: Step, accesses: Sequence[Operation]) -> str:
    """Describe the result of a query, or return "" for any other step."""
    command, reply = step.transition.command, step.transition.reply
    if not (command and command.statement and reply and step.reply.startswith("[")):
        return ""
    rows, tables = resp.decode(reply), command.statement.access.tables
    if not rows:
        return "no rows"
    names = [_column_name(each) for each in command.statement.select_list]
    if names == ["*"] and len(tables) == 1:
        stored = rows_in(step.transition.after, command.store, *tables)
        names = next((list(row.columns) for row in stored), [])
    count = f"{len(rows)} row{'s' * (len(rows) > 1)}"
    if len(names) != len(rows[0]) or "*" in names:
        return ""
    written = _written_columns([each for each in accesses if each.target in tables])
    shown = [name for name in names if name.lower() in written]
    if not shown and len(step.reply) > _SHORT:
        return count
    columns = dict(zip(names, zip(*rows, strict=True), strict=True))
    # A flag or a number is more likely to have decided than a long text, so it is clipped last.
    text = ", ".join(
        sorted((f"{name} = {_values(columns[name])}" for name in shown or names), key=len)
    )
    return text if len(rows) == 1 else f"{count}: {text}"


def _column_name(expression: str) -> str:
    """
    >>> [_column_name(each) for each in ("`users`.`credit`", "count(*) as aggregate", "max(id)")]
    ['credit', 'aggregate', 'max(id)']
    """
    last = re.search(r"""(?:^|\.|\s[aA][sS]\s+)[`"]?(\w+|\*)[`"]?$""", expression)
    return last[1] if last else shortened(expression, _SHORT // 2)


def _written_columns(accesses: Sequence[Operation]) -> set[str]:
    """Some ORMs assign every column, so those that really changed are preferred."""
    assigned, changed = set[str](), set[str]()
    for write in accesses:
        if write.is_write and (statement := write.exchange.command.statement):
            columns = set(statement.access.assigned_columns) - {"updated_at"}
            assigned |= columns
            changed |= {each for each in columns if len({row.get(each) for row in write.rows}) > 1}
    return changed or assigned


def _values(column: Sequence[Any]) -> str:
    texts = ["NULL" if cell is None else resp.show(resp.encode(cell)) for cell in column]
    return texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]"
