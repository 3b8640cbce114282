"""Find the races in a trace: reads that missed a concurrent write to the same key or rows.

Data flow inside a program is not visible, so a write is only assumed to depend on an earlier read.
"""

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from locklab.command.report.key_rows import RowKey, is_upsert, key_of_row
from locklab.engine.invariants.data_access import writes_between
from locklab.engine.invariants.name_guesses import is_session
from locklab.engine.invariants.ownership import decode_value, values_in
from locklab.engine.invariants.serial.net_changes import changed_locations, has_written
from locklab.engine.invariants.serial.outcome.conflicts import DUPLICATE_KEY, failure_in
from locklab.engine.model import resp
from locklab.engine.model.commands import READ_STEP_DONE, Command
from locklab.engine.model.contents import differences, scan
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.redis_calls import Access, Action
from locklab.engine.model.store import Key, TableRow
from locklab.engine.model.timestamps import find_timestamps
from locklab.engine.model.trace import Trace
from locklab.engine.model.transitions import Transition
from locklab.sql.access import Unknown, bind
from locklab.sql.statement import Statement, parse
from locklab.stores.sql_commands import decode_parameters, decode_session_settings

_NOTHING_FOUND = (b"$-1", b"_", b"*0", b"%0", b":0")
_EXISTS = re.compile(r"(?is)\s*select\s+exists\s*\((.*)\)[^()]*")
Row = Mapping[str, str]
#: How a `Row` spells SQL's NULL.
NULL = "none"


@dataclass(frozen=True)
class Operation:
    """A read or a write of one key or table.

    Attributes:
        visible_at: for a write, the step that committed it.
        where: the column values, or the member of a Redis key, that it selects.
        rows: the old and new versions of the rows that a write changed.
        overwrites: the columns that it sets regardless of their old value, with the new one. The
            column is "" for the value of a `key`.
    """

    exchange: Exchange
    target: str
    is_write: bool
    visible_at: int
    where: Row = field(default_factory=dict)
    rows: tuple[Row, ...] = ()
    overwrites: Row = field(default_factory=dict)

    @property
    def worker(self) -> str:
        return self.exchange.worker

    @property
    def step(self) -> int:
        return self.exchange.sent.number

    @property
    def key(self) -> str:
        """The Redis key, or that of a row in a cache or lock table. It is "" for other rows."""
        if self.exchange.command.statement is None:
            return self.target
        return row.key if (row := row_key(self.exchange.command)) else ""

    @property
    def name(self) -> str:
        """What the user calls this data."""
        return self.key or self.target

    @property
    def is_rejected(self) -> bool:
        """Whether a unique index kept this write from changing anything."""
        return failure_in(self.exchange.reply or b"") == DUPLICATE_KEY

    @property
    def saves_session(self) -> bool:
        """Whether this looks like a write of a browser's session."""
        step = self.exchange.sent.transition
        written = (each.record for each in writes_between(step.before, step.after))
        names = self.target, f"{self.exchange.command.store}.{self.target}"
        return self.is_write and any(
            is_session(each)
            for each in written
            if (each.table.lower() or each.location[0]) in names
        )

    @property
    def found_nothing(self) -> bool:
        reply = self.exchange.reply or b""
        if self.exchange.command.name in ("MGET", "HMGET") and reply.startswith(b"*"):
            return all(value is None for value in resp.decode(reply))
        return reply.startswith(_NOTHING_FOUND)

    @property
    def found_key(self) -> bool:
        """Whether this is a read of a Redis key that returned something."""
        return self.target in self.exchange.sent.transition.before and not self.found_nothing

    @property
    def found_no_row(self) -> bool:
        statement = self.exchange.command.statement
        counts = statement and statement.starts_with("select count (", "select exists (")
        return self.found_nothing or bool(counts and self.single_value in ("0", "false"))

    @property
    def single_value(self) -> str:
        return resp.show(self.exchange.reply or b"*0\r\n").strip('[]"').lower()

    def replaces(self, earlier: Operation) -> bool:
        """Whether this write sets a value that the earlier one has changed."""
        statement = earlier.exchange.command.statement
        columns = statement.access.assigned_columns if statement and not earlier.key else {""}
        return bool(self.overwrites.keys() & columns) and self.selects(earlier)

    def selects(self, write: Operation) -> bool:
        """Whether this operation may cover data that `write` changed."""
        return self.target == write.target and any(
            all(row.get(column, value) == value for column, value in self.where.items())
            for row in write.rows or (write.where,)
        )


class Race(NamedTuple):
    """A worker's `read` did not see the write `missed`, and the worker went on to `write`."""

    read: Operation
    missed: Operation
    write: Operation
    other_read: Operation | None

    @property
    def steps(self) -> set[int]:
        return {operation.step for operation in self if operation}

    @property
    def overwrites(self) -> bool:
        """Whether the write replaced the value that the read had missed."""
        return self.write.replaces(self.missed)

    @property
    def is_for_one_row(self) -> bool:
        """Whether the write names a row that the other worker has written."""
        return bool(self.write.where) and self.write.selects(self.missed)

    @property
    def duplicated_columns(self) -> list[str]:
        """The columns that the read searched, if both workers inserted the row that it sought."""
        both_inserted = all(
            write.exchange.command.name == "INSERT"
            and any(self.read.where.items() <= row.items() for row in write.rows)
            for write in (self.missed, self.write)
        )
        return sorted(self.read.where) if both_inserted else []

    def serial_run(self, trace: Trace) -> Sequence[Transition]:
        """The steps of a serial run in which the read comes too late to miss the write, if any."""
        order = self.missed.worker, self.write.worker
        return next((steps for each, steps in trace.serial_runs.items() if each[:2] == order), ())


def find_races(accesses: list[Operation], preferred: Container[int] = ()) -> Iterator[Race]:
    """Yield a race for each pair of writes, with the last read that could have seen the first.

    Args:
        preferred: the steps of reads that are known to matter, and so beat later ones.
    """
    writes = [access for access in accesses if access.is_write]

    def last_read(before: Operation, covering: Operation) -> Operation | None:
        reads = [
            read
            for read in accesses
            if not read.is_write and read.worker == before.worker and read.step < before.step
            if read.selects(covering)
        ]
        return max(
            reads,
            key=lambda read: (read.step in preferred, bool(read.where), read.step),
            default=None,
        )

    for index, write in enumerate(writes):
        for missed in (each for each in writes[:index] if not each.is_rejected):
            if missed.worker != write.worker and missed.target == write.target:
                read = last_read(write, missed)
                if read and read.exchange.completed.number < missed.visible_at:
                    race = Race(read, missed, write, last_read(missed, write))
                    yield _with_overwritten_read(race, accesses)


def _with_overwritten_read(race: Race, accesses: list[Operation]) -> Race:
    """In a find-or-create, the outdated value comes from the read that does find the row."""
    read, missed, write, _ = race
    for each in reversed(accesses) if read.found_nothing and race.overwrites else ():
        is_own = each.worker == read.worker and not (each.is_write or each.found_nothing)
        is_outdated = read.step < each.visible_at < min(missed.visible_at, write.step)
        if is_own and is_outdated and each.selects(missed):
            return race._replace(read=each)
    return race


class StaleRead(NamedTuple):
    """A `read` that came too early to see another worker's write."""

    read: Operation
    missed: Operation


def stale_reads(accesses: list[Operation]) -> Iterator[StaleRead]:
    writes = [access for access in accesses if access.is_write]
    for read in (access for access in accesses if not access.is_write):
        for write in writes:
            is_too_early = read.exchange.completed.number < write.visible_at
            if write.worker != read.worker and is_too_early and read.selects(write):
                yield StaleRead(read, write)


def operations(trace: Trace) -> list[Operation]:
    """Return the reads and writes of a trace, in order."""
    result: list[Operation] = []
    commands = exchanges(trace)
    for index, exchange in enumerate(commands):
        if exchange.command.statement:
            session = exchange.command.session
            later = [each for each in commands[index + 1 :] if each.command.session == session]
            if exchange.reply == READ_STEP_DONE and later:
                exchange = replace(exchange, completed=later[0].completed, reply=later[0].reply)
            result += _sql_operations(exchange, later)
        elif exchange.command.store == "redis":
            result += _redis_operations(exchange)
    return result


def _redis_operations(exchange: Exchange) -> Iterator[Operation]:
    step, number = exchange.sent.transition, exchange.sent.number
    # A script that writes decides atomically, so it counts only as a change to its keys.
    accesses = [each for each in step.accesses if not each.call.in_script or is_query(step)]
    reads = [each for each in accesses if each.action in (Action.READ, Action.INSPECT)]
    for key in dict.fromkeys(each.key for each in reads):
        yield Operation(exchange, key, False, number, _member(reads, key))
    writes = [each for each in accesses if each.action.writes and each.action is not Action.EXPIRE]
    stored = {
        each.key: _text(values_in(step.after.get(each.key)).get(each.member))
        for each in writes
        if each.action is Action.OVERWRITE
    }
    changed = {key for key, _ in changed_locations(step)}
    for key in sorted(changed.union(step.overwritten_keys, stored)):
        overwrites = {"": stored[key]} if key in stored else {}
        yield Operation(exchange, key, True, number, _member(writes, key), overwrites=overwrites)


def is_query(step: Transition) -> bool:
    """Whether a step only fetched Redis data. A script that returns none may have been refused."""
    if step.only_reads and step.command and step.command.script:
        return isinstance(resp.decode(step.reply or resp.NIL), bytes | list)
    return step.only_reads


def _member(accesses: list[Access], key: str) -> Row:
    """Return the field or member of a key, if these accesses use only one."""
    members = {each.member for each in accesses if each.key == key}
    return {"member": members.pop()} if len(members) == 1 and "" not in members else {}


def parameters_of(command: Command) -> Sequence[Any]:
    argv = command.argvs[0]
    return decode_parameters(argv if decode_session_settings(argv) is None else argv[:-1])


def row_key(command: Command) -> RowKey | None:
    """Return the key that an SQL statement uses in a table of cache entries or locks."""
    return key_of_row(command.statement, parameters_of(command)) if command.statement else None


def selected_values(command: Command) -> Row:
    """Return the columns that an SQL statement compares with a single value, and those values."""
    assert command.statement
    if row := row_key(command):
        return {row.column: _text(row.key)}
    columns, parameters = (
        unwrap_exists(command.statement).access.fixed_columns,
        parameters_of(command),
    )
    values = {column: bind(value, parameters) for column, value in columns.items()}
    return {column: _text(value) for column, value in values.items() if value is not Unknown.VALUE}


def assigned_values(command: Command) -> Row:
    """Return the columns that an UPDATE sets regardless of their old value, and the new values."""
    assert command.statement
    return {
        each.column: _text(bind(each.value, parameters_of(command)))
        for each in command.statement.access.assignments
        if not (each.sign or each.value is Unknown.VALUE)
    }


def _sql_operations(exchange: Exchange, later: list[Exchange]) -> Iterator[Operation]:
    assert exchange.command.statement
    access, reply = unwrap_exists(exchange.command.statement).access, exchange.reply
    if reply is None or (reply.startswith(b"-") and failure_in(reply) != DUPLICATE_KEY):
        return
    where, row = selected_values(exchange.command), row_key(exchange.command)
    # Like a SET, this counts even if it stores what is already there, and so affects no row.
    sets_key = row and is_upsert(exchange.command.statement)
    if not access.tables_written:
        for table in sorted(access.tables):
            yield Operation(exchange, table, False, exchange.completed.number, where)
    elif sets_key or has_written(reply):
        is_guarded = any(each.column in access.assigned_columns for each in access.conditions)
        overwrites = {} if is_guarded else assigned_values(exchange.command)
        if any(each.sign for each in access.assignments):  # an ORM adds the time to an increment
            overwrites = {name: new for name, new in overwrites.items() if not find_timestamps(new)}
        if row and (sets_key or overwrites):
            stored = (
                bind(e.value, parameters_of(exchange.command)) for e in access.inserted_values
            )
            overwrites = {"": ", ".join([*overwrites.values(), *map(_text, stored)])}
        commit = _commit_of(exchange, later)
        joined = {table: tuple(_changed_rows(commit, table)) for table in access.tables_written}
        changed = {table: rows for table, rows in joined.items() if rows}
        for table, rows in sorted((changed or joined).items()):
            yield Operation(exchange, table, True, commit.completed.number, where, rows, overwrites)


def unwrap_exists(statement: Statement) -> Statement:
    """Return the subquery of a SELECT EXISTS, and any other statement as it is."""
    match = _EXISTS.fullmatch(statement.text)
    return parse(match[1], statement.dialect) if match else statement


def _commit_of(write: Exchange, later: list[Exchange]) -> Exchange:
    """Return the COMMIT of the write's transaction, or else the write itself."""
    boundaries = ("BEGIN", "START", "COMMIT", "ROLLBACK")
    boundary = next((each for each in later if each.command.name in boundaries), write)
    return boundary if boundary.command.name == "COMMIT" else write


def _changed_rows(commit: Exchange, table: str) -> Iterator[Row]:
    transition = commit.completed.transition
    before, after = differences(transition.before, transition.after)
    for side in (before, after):
        changed = {name: each for name, each in side.items() if before.get(name) != after.get(name)}
        yield from map(_by_column, rows_in(changed, commit.command.store, table))


def initial_rows(trace: Trace, store: str, table: str) -> dict[str, Row]:
    """Return the rows with which a table starts, by primary key."""
    return {_text(row.key): _by_column(row) for row in rows_in(trace.start, store, table)}


def versions_of_wrong_row(trace: Trace, store: str, table: str) -> tuple[Row, ...]:
    """Return each version of the row of this table that the violation names, if it names one."""
    return tuple(
        _by_column(row)
        for step in trace.steps
        for side in differences(step.transition.before, step.transition.after)
        for row in rows_in(side, store, table)
        if trace.violation.concerns_row(store, table, row.key)
    )


def rows_in(contents: Mapping[str, Key], store: str, table: str) -> Iterator[TableRow]:
    prefix = f"{store}.{table} "
    for name, entry in scan(contents, lambda page: page.prefix.lower() == prefix):
        if entry.table_row and name.lower().startswith(prefix):
            yield entry.table_row


def _by_column(row: TableRow) -> Row:
    return dict(zip(map(str.lower, row.columns), map(_text, row.values), strict=True))


def _text(value: Any) -> str:
    """Normalize a value, since clients send 1 as '1' and most collations ignore case."""
    return decode_value(value).lower()
