"""Vary the ID generators and random seeds, to reveal which values depend on them."""

import functools
import itertools
import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.generated_ids import cells_of
from locklab.engine.model.commands import Command, SqlText
from locklab.engine.model.external import external_programs
from locklab.engine.model.store import Key, without_database
from locklab.engine.runtime.handles import Me
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.store_states import StoreStates
from locklab.sql import Dialect, parse

#: Unlikely as quantities, yet small enough for a SMALLINT column.
_OFFSETS = range(7_103, 30_000, 211)


def skip_ids(stores: StoreStates, store_state: int, counters: Mapping[Location, Command]) -> int:
    """Advance the auto-increment columns, sequences and these counters. Return the new state."""
    offsets, initial = itertools.cycle(_OFFSETS), stores.contents(store_state)
    for (key, field), command in sorted(counters.items()):
        if command.store == "redis":
            name = without_database(key).encode()
            argv = (b"HINCRBY", name, field.encode()) if field else (b"INCRBY", name)
            increment = replace(command, argvs=((*argv, b"%d" % next(offsets)),), session="lab")
        elif command.statement and field and key in initial:
            text = _advance_cell(key, initial[key], field, next(offsets), command.statement.dialect)
            increment = Command(((b"UPDATE", text),), "lab", command.store)
        else:
            continue
        store_state = stores.execute(store_state, increment).store_state
    return stores.skip_ids(store_state, offsets)


def _advance_cell(name: str, key: Key, column: str, offset: int, dialect: Dialect) -> SqlText:
    row = key.table_row
    assert row is not None
    cells = cells_of(key)
    table = name.removesuffix(f" {row.key}").partition(".")[2]
    value = offset + (int(cells[column]) if cells[column].isdecimal() else 0)

    def equals(column: str, text: str) -> str:
        return f"{quoted_name(column, dialect)} = {quoted_text(text, dialect)}"

    where = " AND ".join(equals(each, cells[each]) for each in key.named_by) or "1 = 1"
    sql = f"UPDATE {quoted_name(table, dialect)} SET {equals(column, str(value))} WHERE {where}"
    return SqlText.of(parse(sql, dialect))


def quoted_name(name: str, dialect: Dialect) -> str:
    return _quoted(name, "`" if dialect.name == "mysql" else '"')


def quoted_text(text: str, dialect: Dialect) -> str:
    return _quoted(text.replace("\\", "\\\\") if dialect.backslash_escapes else text, "'")


def _quoted(text: str, mark: str) -> str:
    return mark + text.replace(mark, 2 * mark) + mark


def reseeded(worker: Worker, programs: bool = False) -> Worker:
    """Return a worker that draws other random values. A program does so only if `programs`."""
    if found := external_programs([worker]):
        return (programs and found[0].reseeded()) or worker
    functions = worker if isinstance(worker, Sequence) else [worker]
    return [functools.partial(_call_reseeded, function) for function in functions]


def _call_reseeded(function: Callable[[Me], Any], me: Me) -> Any:
    random.seed(random.random())  # inside a worker, these use its own generator
    return function(me)
