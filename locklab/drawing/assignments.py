"""Find the values that an UPDATE assigns, so that a timeline can show a write that changes nothing.

A lost update often stores the value that the row already has, which a comparison of the data
before and after cannot reveal. Only constants assigned to a row selected by its key are recognized.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from locklab.drawing.statements import access_of, completed_commands, selected_row, wrote_rows
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition


class SqlEvent(NamedTuple):
    """`action` is "begin", "commit", "rollback", "discard" (partial rollback) or "set"."""

    connection: str
    action: str
    key: str = ""
    column: str = ""
    value: str = ""


def sql_events(transition: Transition) -> Iterator[SqlEvent]:
    """The events of the step's own statement, and then of the statements that it unblocks."""
    for command, reply in completed_commands(transition):
        connection, reply_text = connection_of(command), resp.show(reply)
        if reply_text.startswith("(error)") or re.match(r"(?i)ROLLBACK\b.* TO ", str(command)):
            yield SqlEvent(connection, "discard")
        elif command.name in ("BEGIN", "START"):
            yield SqlEvent(connection, "begin")
        elif command.name in ("COMMIT", "ROLLBACK"):
            yield SqlEvent(connection, command.name.lower())
        elif command.statement and wrote_rows(reply):
            for assignment in assigned_constants(command, transition.after):
                yield SqlEvent(connection, "set", *assignment)


def connection_of(command: Command | None) -> str:
    return f"{command.store} {command.session}" if command else ""


def assigned_constants(command: Command, contents: Contents) -> Iterator[tuple[str, str, str]]:
    """Yield (row, column, value) for each constant in the SET clause of an UPDATE."""
    access = access_of(command)
    if access.operation == "UPDATE" and (row := selected_row(command, contents)):
        for column, value, sign in access.assignments:
            if not sign and isinstance(value, str | int | float):
                yield row, column, str(value)
