"""Copy rows from a final state into the initial data, for the experiment in `left_rows`."""

import itertools
from collections.abc import Collection
from typing import Any

from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.comparison.variation import quoted_name, quoted_text
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.commands import Command, SqlText
from locklab.engine.model.store import Key
from locklab.sql import Dialect, parse

#: A sequence of PostgreSQL does not notice an explicit ID, so it must skip the copied ones.
_SKIPPED_IDS = 1_000


def start_with_rows(
    serial: SerialExecutions, store_state: int, rows: Collection[Record]
) -> int | None:
    """Return the initial state with exactly these further rows, or None if that cannot be built."""
    stores, contents, state = serial.space.store_states, serial.contents(store_state), serial.start
    commands = (step.command for run in serial.results(serial.worker_names) for step in run.steps)
    dialects = {each.store: each.statement.dialect for each in commands if each and each.statement}
    missing = sorted(rows, key=lambda each: each.location)
    for _ in range(len(missing)):  # A foreign key rejects a child until its parent is there.
        for record in missing:
            if dialect := dialects.get(record.table.partition(".")[0]):
                insert = _insert(record.table, contents[record.location[0]], dialect)
                state = stores.execute(state, insert).store_state
        missing = [each for each in missing if each not in serial.comparison.delta(state).added]
    added, removed = serial.comparison.delta(state)
    if removed or added.keys() != set(rows):
        return None
    has_sequences = any(each.name == "postgres" for each in dialects.values())
    return stores.skip_ids(state, itertools.repeat(_SKIPPED_IDS)) if has_sequences else state


def _insert(table: str, key: Key, dialect: Dialect) -> Command:
    row = key.table_row
    assert row is not None
    store, *names = table.split(".")
    target = ".".join(quoted_name(each, dialect) for each in names)
    columns = ", ".join(quoted_name(each, dialect) for each in row.columns)
    values = ", ".join(_literal(each, dialect) for each in row.values)
    override = " OVERRIDING SYSTEM VALUE" if dialect.name == "postgres" else ""
    statement = parse(f"INSERT INTO {target} ({columns}){override} VALUES ({values})", dialect)
    return Command(((b"INSERT", SqlText.of(statement)),), "lab", store)


def _literal(value: Any, dialect: Dialect) -> str:
    if value is None:
        return "NULL"
    if isinstance(value, int | float):
        return str(value)
    if isinstance(value, bytes):
        return f"'\\x{value.hex()}'" if dialect.name == "postgres" else f"X'{value.hex()}'"
    return quoted_text(str(value), dialect)
