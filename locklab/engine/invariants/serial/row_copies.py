"""Copy rows from a final state into the initial data, for the experiment in `left_rows`.

Every run of a worker draws the same random values, whereas a real retry draws new ones. So a copy
gets another UUID or ULID wherever the original has a generated one.
"""

import itertools
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.comparison.variation import quoted_name, quoted_text
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.commands import Command, SqlText
from locklab.engine.model.formatting import apply_display_names, register_display_name
from locklab.engine.model.store import Key
from locklab.engine.model.value_guesses import UUID
from locklab.sql import Dialect, parse

#: A sequence of PostgreSQL does not notice an explicit ID, so it must skip the copied ones.
_SKIPPED_IDS = 1_000
_UUID_OR_ULID = re.compile(rf"{UUID}|[0-9A-Za-z]{{26}}")
#: A value has such a label only if an experiment has shown that it is random.
_LABEL = re.compile(r"(token-[A-Z])-[0-9]+")
#: The labels of the new IDs begin above those of any run.
_FIRST_NEW_LABEL = 900_001


class Start(NamedTuple):
    """An initial state with further rows, and the copy there of each original row."""

    store_state: int
    copies: Mapping[Record, Record]


def start_with_rows(
    serial: SerialExecutions, store_state: int, rows: Collection[Record]
) -> Start | None:
    """Return the initial state with exactly these further rows, or None if that cannot be built."""
    stores, contents, state = serial.space.store_states, serial.contents(store_state), serial.start
    commands = (step.command for run in serial.results(serial.worker_names) for step in run.steps)
    dialects = {each.store: each.statement.dialect for each in commands if each and each.statement}
    missing = sorted(rows, key=lambda each: each.location)
    new_ids = _new_ids(contents[each.location[0]] for each in missing)
    copies = {each: _relabelled(each, new_ids) for each in rows}
    for _ in range(len(missing)):  # A foreign key rejects a child until its parent is there.
        for record in missing:
            if dialect := dialects.get(record.table.partition(".")[0]):
                insert = _insert(record.table, contents[record.location[0]], dialect, new_ids)
                state = stores.execute(state, insert).store_state
        missing = [e for e in missing if copies[e] not in serial.comparison.delta(state).added]
    added, removed = serial.comparison.delta(state)
    if removed or added.keys() != set(copies.values()):
        return None
    if any(each.name == "postgres" for each in dialects.values()):
        state = stores.skip_ids(state, itertools.repeat(_SKIPPED_IDS))
    return Start(state, copies)


def _new_ids(keys: Iterable[Key]) -> dict[str, str]:
    """Map each generated UUID or ULID in these rows to another one, which is labelled too."""
    values = (each for key in keys if key.table_row for each in key.table_row.values)
    ids = {each for each in values if isinstance(each, str) and _UUID_OR_ULID.fullmatch(each)}
    new_ids = {}
    for number, old in enumerate(sorted(ids), _FIRST_NEW_LABEL):
        if label := _LABEL.fullmatch(apply_display_names(old)):
            new_ids[old] = f"{old[:-6]}{number}"
            register_display_name(new_ids[old].encode(), f"{label[1]}-{number}")
    return new_ids


def _relabelled(row: Record, new_ids: Mapping[str, str]) -> Record:
    labels = {apply_display_names(old): apply_display_names(new) for old, new in new_ids.items()}
    name = _LABEL.sub(lambda match: labels.get(match[0], match[0]), row.name)
    cells = (each._replace(text=labels.get(each.text or "", each.text)) for each in row.cells)
    return replace(row, name=name, cells=tuple(cells))


def _insert(table: str, key: Key, dialect: Dialect, new_ids: Mapping[str, str]) -> Command:
    row = key.table_row
    assert row is not None
    store, *names = table.split(".")
    target = ".".join(quoted_name(each, dialect) for each in names)
    columns = ", ".join(quoted_name(each, dialect) for each in row.columns)
    cells = (new_ids.get(each, each) if isinstance(each, str) else each for each in row.values)
    values = ", ".join(_literal(each, dialect) for each in cells)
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
