"""Shorten a command or a reply, and keep the part that says the most."""

import re
from collections.abc import Sequence, Set
from itertools import groupby, zip_longest

from locklab.engine.model.formatting import ELLIPSIS, shortened
from locklab.engine.model.trace import Step

#: The class and the start of the message of an exception that a program stores or logs.
EXCEPTION = re.compile(r"\b\w+(Exception|Error): .{0,80}")
_MIN_WIDTH_BEFORE_EXCEPTION = 40
#: SQL may be cut after a space, a comma or an opening parenthesis.
_WORD = re.compile(r"[^\s,(]*[,(]\s*|[^\s,(]+\s*")
_BEFORE_TABLE = {"from", "into", "update", "join"}


def clipped(text: str, width: int) -> str:
    """Keep the start, which says the most about an error or a line of code."""
    return text if len(text) <= width else text[: max(width - len(ELLIPSIS), 0)] + ELLIPSIS


def table_of(step: Step) -> str:
    """Return the table that a step writes or else reads, or "" if it has none."""
    command = step.transition.command
    return (command.statement.access.target or "") if command and command.statement else ""


def shortened_command(command: str, width: int, table: str = "") -> str:
    """Shorten a command, but keep an exception in it, such as the one that a failed job stores.

    SQL also keeps its verb and its `table`, even if they exceed the width.
    """

    def shorten(text: str, width: int) -> str:
        return _shortened_sql(text, width, table) if table else shortened(text, width)

    text, exception = shorten(command, width), EXCEPTION.search(command)
    if exception is None or exception[0] in text:
        return text
    room = max(width - len(exception[0]), _MIN_WIDTH_BEFORE_EXCEPTION)
    before = shorten(command[: exception.start()], room)
    return f"{before}{exception[0]}{ELLIPSIS * (exception.end() < len(command))}"


def _shortened_sql(sql: str, width: int, table: str) -> str:
    """Leave out whole words: first the selected columns, then the middle of what follows the table.

    >>> sql = "select id, name from items where shop = 3 and stock > 0 limit 1"
    >>> _shortened_sql(sql, 54, "items")
    'select ... from items where shop = 3 ... > 0 limit 1'
    >>> _shortened_sql(sql, 10, "items")
    'select ... from items ...'
    """
    if len(sql) <= width:
        return sql
    words = _WORD.findall(sql)
    at = _index_of_table(words, table)
    kept = {0, max(at - 1, 0), at}
    rest = range(at + 1, len(words))
    for runs in ([rest, rest[::-1]], [range(1, at)]):
        # The runs grow in turn, and each ends at its first word that does not fit.
        ended = set[int]()
        for indexes in zip_longest(*runs):
            for run, index in enumerate(indexes):
                if run not in ended and len(_joined(words, kept | {index})) <= width:
                    kept.add(index)
                else:
                    ended.add(run)
            if len(ended) == len(runs):
                break
    return _joined(words, kept)


def _index_of_table(words: Sequence[str], table: str) -> int:
    """A column may have the table's name too, so one that follows FROM or INTO is preferred."""
    name = re.compile(rf"""(?i)(?<!\w){re.escape(table)}(?!\w|[`"]?\.)""")
    found = [index for index, word in enumerate(words) if name.search(word)]
    return max(found, key=lambda at: words[at - 1].strip().lower() in _BEFORE_TABLE, default=0)


def _joined(words: Sequence[str], kept: Set[int]) -> str:
    text = ""
    for is_kept, indexes in groupby(range(len(words)), kept.__contains__):
        part = "".join(words[index] for index in indexes)
        text += part if is_kept or len(part.rstrip()) <= len(ELLIPSIS) else f"{ELLIPSIS} "
    return re.sub(r"\.{3}( \.{3})+", ELLIPSIS, text.rstrip())
