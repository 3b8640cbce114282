"""Find the values that an UPDATE assigns, so that a timeline can show a write that changes nothing.

A lost update often stores the value that the row already has, which a comparison of the data
before and after cannot reveal. Only constants assigned to a row selected by its key are recognized.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import scan
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition

_UPDATE = re.compile(r"UPDATE (\w+) SET (.+?) WHERE (.+)", re.IGNORECASE)
_CONSTANT = re.compile(r"(\w+) ?= ?(-?[\d.]+|'[^']*')")


class SqlEvent(NamedTuple):
    """`action` is "begin", "commit", "rollback", "discard" (partial rollback) or "set"."""

    connection: str
    action: str
    key: str = ""
    column: str = ""
    value: str = ""


def sql_events(transition: Transition) -> Iterator[SqlEvent]:
    """The events of the step's own statement, and then of the statements that it unblocks."""
    unblocked = [turn.unblocked for turn in transition.turns if turn.unblocked]
    for command, reply in [(transition.command, transition.reply), *unblocked]:
        if command is None or not isinstance(reply, bytes):
            continue
        connection, reply_text = connection_of(command), resp.show(reply)
        if reply_text.startswith("(error)") or re.match(r"(?i)ROLLBACK\b.* TO ", str(command)):
            yield SqlEvent(connection, "discard")
        elif command.name in ("BEGIN", "START"):
            yield SqlEvent(connection, "begin")
        elif command.name in ("COMMIT", "ROLLBACK"):
            yield SqlEvent(connection, command.name.lower())
        elif reply_text == "1":
            yield from _assignments(command, transition.after)


def connection_of(command: Command | None) -> str:
    return f"{command.store} {command.session}" if command else ""


def _assignments(command: Command, contents: Contents) -> Iterator[SqlEvent]:
    update = _UPDATE.fullmatch(" ".join(str(command).split()))
    if update is None or re.search(r"(?i)\b(OR|SELECT)\b", update[0]):
        return
    table, assigned, condition = update.groups()
    selected = _constants(re.split("(?i) AND ", condition))
    for key, row in scan(contents, lambda page: page.prefix == f"{command.store}.{table} "):
        identity = " ".join(selected.get(column, "") for column in row.named_by)
        if key == f"{command.store}.{table} {identity}":
            for column, value in _constants(assigned.split(",")).items():
                yield SqlEvent(connection_of(command), "set", key, column, value)


def _constants(terms: list[str]) -> dict[str, str]:
    matches = (_CONSTANT.fullmatch(term.strip()) for term in terms)
    return {match[1]: match[2].strip("'") for match in matches if match}
