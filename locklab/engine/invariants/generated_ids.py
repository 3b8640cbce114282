"""Distinguish generated IDs from numbers that the program chose, in new keys and rows.

An ID from a counter, a sequence or an auto-increment column depends on which worker ran first, so
the serializability check ignores its value. A chosen number, such as a seat number, is part of the
result. The final state does not reveal which is which, so this module tracks where each number
came from during the serial executions.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from locklab.engine.invariants.ownership import Location
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.transitions import Transition
from locklab.sql import Statement

#: Where a number occurs: a name pattern such as "order:#:item:#", and the index of the "#".
Position = tuple[str, int]

NUMBER = re.compile(r"(?<![\w.])[0-9]+(?![\w.])")
#: An encoded SQL parameter starts with a type tag: n (NULL), i (integer) or s (string).
_NULL_PARAMETER = b"n"


def name_of(location: Location) -> str:
    """Return a location as it is displayed: the key, followed by its field or member, if any."""
    return apply_display_names(" ".join(filter(None, location)))


def numbers_in(name: str) -> Iterator[tuple[Position, str]]:
    """Yield the position and the digits of each number in a name."""
    pattern = NUMBER.sub("#", name)
    for index, match in enumerate(NUMBER.finditer(name)):
        yield (pattern, index), match[0]


class GeneratedIds:
    """The set of positions that have only ever held generated IDs."""

    def __init__(self) -> None:
        self._generated: set[Position] = set()
        self._chosen: set[Position] = set()

    def __contains__(self, position: Position) -> bool:
        return position in self._generated and position not in self._chosen

    def record(self, position: Position, *, generated: bool) -> None:
        (self._generated if generated else self._chosen).add(position)


class IdTracker:
    """Follows one run of a worker, and classifies the numbers in the names that it creates."""

    def __init__(self, ids: GeneratedIds) -> None:
        self._ids = ids
        self._received_ids: set[str] = set()  # from counters and auto-increment columns
        self._commands: list[Command] = []

    def observe(
        self,
        transition: Transition,
        before: Mapping[Location, Any],
        after: Mapping[Location, Any],
        ignores_reply: Callable[[], bool],
    ) -> None:
        """Process one step, given the contents of the stores before and after it.

        Args:
            ignores_reply: tests whether the worker's later commands are independent of the reply.
        """
        command = transition.command
        if command is None or transition.reply is None:
            return
        self._commands.append(command)
        counter_values = _counter_values(command, transition.reply, before, after)
        if counter_values and not ignores_reply():
            self._received_ids |= counter_values
        new_numbers = [
            (location, position, number)
            for location in after.keys() - before.keys()
            for position, number in numbers_in(name_of(location))
        ]
        self._received_ids |= {
            number
            for (key, _), _, number in new_numbers
            if (row := transition.after[key]).row
            and not self._supplied_by_worker(key, row.named_by, number)
        }
        for _, position, number in new_numbers:
            self._ids.record(position, generated=number in self._received_ids)

    def _supplied_by_worker(self, name: str, columns: tuple[str, ...], number: str) -> bool:
        """Whether the worker, rather than the database, put this number in a new row's key."""
        table = name.partition(" ")[0].rpartition(".")[2].lower()
        inserts = [
            _sets_key(command, statement, columns, number)
            for command in self._commands
            if (statement := command.statement)
            and (statement.access.operation, statement.access.target) == ("INSERT", table)
        ]
        return any(inserts or (number in _numbers(command) for command in self._commands))


def _numbers(command: Command) -> list[str]:
    """The numbers in a command and its parameters, but not in SQL comments."""
    text = str(command) if command.store == "redis" else command.text
    if command.statement:
        parameters = [_text(word[1:]) for word in command.argvs[0][2:] if word[:1] in b"is"]
        text = " ".join([command.statement.display(comments=False), *parameters])
    return NUMBER.findall(text)


def _sets_key(command: Command, insert: Statement, columns: tuple[str, ...], number: str) -> bool:
    """Whether an INSERT supplies a number in the row's key, rather than having it generated."""
    listed = insert.access.inserted_columns
    supplied = [column for column in columns if listed is None or column.lower() in listed]
    may_generate = insert.contains("null", "default") or _NULL_PARAMETER in command.argvs[0][2:]
    if supplied and len(supplied) == len(columns) and not may_generate:
        return True
    return bool(supplied) and number in _numbers(command)


def _counter_values(
    command: Command, reply: bytes, before: Mapping[Location, Any], after: Mapping[Location, Any]
) -> set[str]:
    """Return the numbers in a reply that come from a sequence or an incremented counter."""
    returned = set(_flatten(resp.decode(reply)))
    if command.statement and "nextval" in command.statement.functions:
        return returned
    return {
        number
        for location, value in after.items()
        if (number := _text(value)) in returned
        and before.get(location) != value
        and number.isdecimal()
        and int(number) > int(_digits_or_zero(before.get(location)))
    }


def _digits_or_zero(value: Any) -> str:
    text = _text(value)
    return text if text.isdecimal() else "0"


def _text(value: Any) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else str(value)


def _flatten(reply: Any) -> Iterator[str]:
    """Yield each scalar of a nested reply as text."""
    if isinstance(reply, list | tuple):
        for item in reply:
            yield from _flatten(item)
    else:
        yield _text(reply)
