"""Distinguish generated IDs from numbers that the program chose, in new keys and rows.

An ID from a counter, a sequence or an auto-increment column depends on which worker ran first, so
the serializability check ignores its value. A chosen number, such as a seat number, is part of the
result. The final state does not reveal which is which, so this module tracks where each number
came from during the serial executions. `comparison.references` then verifies these candidates.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.comparison.atoms import NUMBER, split
from locklab.engine.invariants.serial.comparison.records import Record, records_of
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.store import Key
from locklab.engine.model.transitions import Transition
from locklab.sql import Statement

#: An encoded SQL parameter starts with a type tag: n (NULL), i (integer) or s (string).
_NULL_PARAMETER = b"n"


class Position(NamedTuple):
    """Where a number occurs: a name template such as "order:#:item:#", and the index of the "#"."""

    namespace: str
    template: str
    atom: int

    @property
    def domain(self) -> str:
        """The text before the number, which tells order 1 from invoice 1."""
        return "#".join([self.namespace, *self.template.split("#")[: self.atom + 1]])


def numbers_in(record: Record) -> Iterator[tuple[Position, str]]:
    """Yield the position and the digits of each number in a record's name."""
    parts = split(record.name)
    for index, atom in enumerate(parts.atoms):
        if atom.kind == NUMBER:
            yield Position(record.namespace, parts.template, index), atom.digits


def cells_of(key: Key) -> dict[str, str]:
    """Return the values of a row by column, or nothing for a Redis key."""
    row = key.table_row
    return dict(zip(row.columns, map(_text, row.values), strict=False)) if row else {}


class GeneratedIds:
    """The set of positions that have only ever held generated IDs.

    Attributes:
        issued: the IDs that were seen, by domain.
        counters: the keys and rows that IDs were taken from, with the command that did so.
        counter_cells: likewise, each (row, column) that a worker incremented and whose old or new
            value it used in a new name. That may be a coincidence.
        tentative: the positions for which those cells are the only evidence.
    """

    def __init__(self) -> None:
        self._generated: set[Position] = set()
        self._chosen: set[Position] = set()
        self.issued: defaultdict[str, set[str]] = defaultdict(set)
        self.counters: dict[Location, Command] = {}
        self.counter_cells: dict[Location, Command] = {}
        self.tentative: set[Position] = set()

    def __contains__(self, position: Position) -> bool:
        return position in self._generated and position not in self._chosen

    def __bool__(self) -> bool:
        return bool(self._generated - self._chosen)

    def sources(self, *, with_cells: bool) -> dict[Location, Command]:
        return self.counters | (self.counter_cells if with_cells else {})

    def record(self, position: Position, number: str, *, generated: bool) -> None:
        (self._generated if generated else self._chosen).add(position)
        if generated:
            self.issued[position.domain].add(number)


class IdTracker:
    """Follows one run of a worker, and classifies the numbers in the names that it creates."""

    def __init__(self, ids: GeneratedIds) -> None:
        self._ids = ids
        #: The numbers from counters and sequences, each with the counters that returned it.
        self._received: dict[str, dict[Location, Command]] = {}
        self._cells: defaultdict[str, dict[Location, Command]] = defaultdict(dict)
        self._commands: list[Command] = []
        self._inserts: defaultdict[str | None, list[tuple[Command, Statement]]] = defaultdict(list)

    def observe(
        self,
        transition: Transition,
        before: Mapping[Location, Any],
        after: Mapping[Location, Any],
        ignores_reply: Callable[[], bool],
    ) -> None:
        """Process one step, given the changed keys and rows before and after it.

        Args:
            ignores_reply: tests whether the worker's later commands are independent of the reply.
        """
        command = transition.command
        if command is None or transition.reply is None:
            return
        self._remember(command)
        returned = set(_flatten(resp.decode(transition.reply)))
        if command.statement and "nextval" in command.statement.functions:
            self._received = {number: {} for number in returned} | self._received
        counters = _incremented_counters(returned, before, after)
        if counters and not ignores_reply():
            for location, number in counters.items():
                self._received.setdefault(number, {})[location] = command
        for cell, number in _incremented_cells(transition, before.keys() & after.keys()):
            self._cells[number][cell] = command
        for name in {name for name, _ in after.keys() - before.keys()}:
            key = transition.after[name]
            for record in (each for each in records_of(name, key) if each.location not in before):
                self._classify(record, key.named_by)

    def _remember(self, command: Command) -> None:
        self._commands.append(command)
        if (statement := command.statement) and statement.access.operation == "INSERT":
            self._inserts[statement.access.target].append((command, statement))

    def _classify(self, record: Record, key_columns: tuple[str, ...]) -> None:
        for position, number in numbers_in(record):
            assigned = bool(record.table) and not self._supplied_by_worker(
                record.table, key_columns, number
            )
            generated, cells = assigned or number in self._received, self._cells[number]
            self._ids.record(position, number, generated=generated or bool(cells))
            if cells and not generated:
                self._ids.tentative.add(position)
            if not assigned:
                self._ids.counter_cells |= cells
                self._ids.counters |= self._received.get(number, {})

    def _supplied_by_worker(self, name: str, columns: tuple[str, ...], number: str) -> bool:
        """Whether the worker, rather than the database, put this number in a new row's key."""
        table = name.rpartition(".")[2].lower()
        if inserts := self._inserts.get(table):  # the latest one usually gives the answer
            return any(_sets_key(*insert, columns, number) for insert in reversed(inserts))
        return any(number in _numbers(command) for command in self._commands)


def _numbers(command: Command) -> list[str]:
    """The numbers in a command and its parameters, but not in SQL comments."""
    text = str(command) if command.store == "redis" else command.text
    if command.statement:
        parameters = [_text(word[1:]) for word in command.argvs[0][2:] if word[:1] in b"is"]
        text = " ".join([command.statement.display(comments=False), *parameters])
    return [atom.digits for atom in split(text).atoms if atom.kind == NUMBER]


def _sets_key(command: Command, insert: Statement, columns: tuple[str, ...], number: str) -> bool:
    """Whether an INSERT supplies a number in the row's key, rather than having it generated."""
    listed = insert.access.inserted_columns
    supplied = [column for column in columns if listed is None or column.lower() in listed]
    may_generate = insert.contains("null", "default") or _NULL_PARAMETER in command.argvs[0][2:]
    if supplied and len(supplied) == len(columns) and not may_generate:
        return True
    return bool(supplied) and number in _numbers(command)


def _incremented_counters(
    returned: set[str], before: Mapping[Location, Any], after: Mapping[Location, Any]
) -> dict[Location, str]:
    """Return the counters that a command incremented and whose new value it returned."""
    return {
        location: number
        for location, value in after.items()
        if before.get(location) != value
        and (number := _text(value)) in returned
        and number.isdecimal()
        and int(number) > int(_digits_or_zero(before.get(location)))
    }


def _incremented_cells(
    transition: Transition, locations: Iterable[Location]
) -> Iterator[tuple[Location, str]]:
    """Yield each (row, column) that grew by 1, with its old value and again with its new one."""
    for name, _ in locations:
        old, new = cells_of(transition.before[name]), cells_of(transition.after[name])
        for column, number in old.items():
            if number.isdecimal() and new.get(column) == str(int(number) + 1):
                yield (name, column), number
                yield (name, column), new[column]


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
