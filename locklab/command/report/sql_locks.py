"""Find the locks that workers keep in a database.

One is either a named lock, such as that of GET_LOCK(), or a row or flag that a worker claims with a
conditional write and later gives back. A row of a cache or lock table is followed as a Redis key
is, by `key_row_spans`. Row locks are the subject of other modules.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from locklab.command.report.races import (
    Operation,
    assigned_values,
    parameters_of,
    row_key,
    selected_values,
)
from locklab.engine.invariants.locks.leases import LeaseSpan
from locklab.engine.invariants.ownership import decode_value
from locklab.engine.invariants.serial.outcome.conflicts import (
    DUPLICATE_KEY,
    Request,
    failure_in,
    is_refusal,
)
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.timestamps import find_timestamps
from locklab.engine.model.trace import Trace
from locklab.stores.transactions import in_transaction_after

_ACQUIRE = re.compile(r"get_lock|pg_(try_)?advisory_(xact_)?lock")
_RELEASE = re.compile(r"release_lock|pg_advisory_unlock")
_RELEASE_ALL = {"release_all_locks", "pg_advisory_unlock_all"}


@dataclass
class SqlLock(LeaseSpan):
    """With `is_row`, `key` is only a label, which other rows may share."""

    is_row: bool = False
    has_deadline: bool = False  # whether its row stores a time at which it expires


def sql_locks(trace: Trace, accesses: list[Operation]) -> list[SqlLock]:
    commands = exchanges(trace)
    locks = [*_named_locks(commands), *_claimed_rows(commands, accesses)]
    return sorted(locks, key=lambda each: each.start)


def key_row_spans(trace: Trace, accesses: list[Operation]) -> list[SqlLock]:
    """Follow every key that a worker creates in a cache or lock table, as `lease_spans` does."""
    spans: list[SqlLock] = []
    for write in (each for each in accesses if each.is_write and each.key):
        statement = write.exchange.command.statement
        if statement is None or write.is_rejected:
            continue
        held = [each for each in spans if each.key == write.key and each.covers(write.step)]
        if statement.verb == "DELETE":
            for each in held:
                each.end, each.has_expired = write.visible_at, False
                each.is_released = each.worker == write.worker
        elif not held and write.rows:
            spans.append(_until_expiry(write, trace))
    return spans


def _until_expiry(claim: Operation, trace: Trace) -> SqlLock:
    """A conditional UPDATE is atomic too. It takes over a row that has expired."""
    _, stored = trace.steps[claim.visible_at - 1].transition.changes
    rows = {
        name for name, row in stored.items() if row.table_row and row.table_row.key == claim.key
    }
    later = trace.steps[claim.step :]
    end = next((e.number for e in later if rows.intersection(e.transition.passed_deadlines)), None)
    return SqlLock(
        claim.worker,
        claim.key,
        claim.step,
        is_atomic=not claim.overwrites,
        renewed_ms=claim.exchange.sent.at_ms,
        ttl_ms=None,
        end=end,
        has_expired=end is not None,
        has_deadline=_has_deadline(claim),
    )


def requested_lock(exchange: Exchange) -> str | None:
    """Return the named lock that a statement asks for, or the key of the row that it uses."""
    if row := row_key(exchange.command):
        return row.key
    return _lock_name(exchange, _ACQUIRE)


def _lock_name(exchange: Exchange, function: re.Pattern[str]) -> str | None:
    if not (statement := exchange.command.statement):
        return None
    for call, name in statement.calls.items():
        if function.fullmatch(name):
            texts = [token.text.strip("'\"") for token in statement.tokens]
            values = [decode_value(each) for each in parameters_of(exchange.command)]
            for index, value in zip(statement.placeholders, values, strict=False):
                texts[index] = value
            numbered = {f"${number}": value for number, value in enumerate(values, 1)}
            arguments = statement.arguments(call)[: 1 if name == "get_lock" else None]
            parts = ("".join(numbered.get(texts[i], texts[i]) for i in each) for each in arguments)
            return ", ".join(parts)
    return None


def _named_locks(commands: list[Exchange]) -> Iterator[SqlLock]:
    for index, each in enumerate(commands):
        name, reply = _lock_name(each, _ACQUIRE), each.reply
        if name and reply and not (reply.startswith(b"-") or is_refusal(each.command, reply)):
            later = (e for e in commands[index + 1 :] if e.command.session == each.command.session)
            end = next((e.sent.number for e in later if _ends(each, e)), None)
            yield _held(each.worker, name, each.completed.number, end, is_row=False)


def _ends(request: Exchange, later: Exchange) -> bool:
    """Whether a later statement of the same connection releases the named lock."""
    assert request.command.statement
    if any("_xact_" in name for name in request.command.statement.functions):
        return in_transaction_after(later.command.argvs[0]) is False
    functions = later.command.statement.functions if later.command.statement else ()
    is_named = _lock_name(later, _RELEASE) == requested_lock(request)
    return is_named or not _RELEASE_ALL.isdisjoint(functions)


def _claimed_rows(commands: list[Exchange], accesses: list[Operation]) -> Iterator[SqlLock]:
    """The release counts by what it asks for, because after a takeover it matches no row."""
    commits = {each.step: each.visible_at for each in accesses if each.is_write}
    for claim in (each for each in accesses if each.rows and not (each.is_rejected or each.key)):
        for later in commands:
            is_own = later.worker == claim.worker and later.sent.number > claim.visible_at
            if is_own and (name := _given_back(claim, later, commands)):
                end = commits.get(later.sent.number, later.sent.number)
                lock = _held(claim.worker, name, claim.step, end, is_row=True)
                yield replace(lock, has_deadline=_has_deadline(claim))
                break


def _has_deadline(claim: Operation) -> bool:
    """Whether a claim stores a time in the future. A date that the row already had is data."""
    *old, new = claim.rows
    stored = (value for column, value in new.items() if not old or old[0].get(column) != value)
    times = find_timestamps(", ".join(stored).upper())
    return any(each.ms > claim.exchange.sent.at_ms for each in times)


def _given_back(claim: Operation, later: Exchange, commands: list[Exchange]) -> str | None:
    """Return a label for the lock, if `later` undoes a write that only one worker can make."""
    statement, old, new = later.command.statement, claim.rows[0], claim.rows[-1]
    if not (statement and claim.target in statement.access.tables_written):
        return None
    where = selected_values(later.command)
    if not (where and where.items() <= new.items()):
        return None
    if statement.access.operation == "DELETE":
        is_claim = len(claim.rows) == 1 and _is_exclusive_insert(claim, commands)
        return f"{claim.target} {next(iter(where.values()))}" if is_claim else None
    assert claim.exchange.command.statement
    tested = {each.column for each in claim.exchange.command.statement.access.conditions}
    for column, value in assigned_values(later.command).items():
        if column in tested and value == old.get(column) != new.get(column):
            return f"{claim.target}.{column}"
    return None


def _is_exclusive_insert(claim: Operation, commands: list[Exchange]) -> bool:
    """Whether an INSERT expects a conflict, supplies its primary key, or has refused a worker."""
    statement = claim.exchange.command.statement
    if not (statement and statement.access.operation == "INSERT"):
        return False
    _, added = claim.exchange.completed.transition.changes
    keys = {column.lower() for row in added.values() for column in row.named_by}
    columns = statement.access.inserted_columns
    request = Request.of(claim.exchange.command)
    return (
        statement.contains("ignore into", "on conflict")
        or bool(keys and (columns is None or keys <= columns))
        or any(
            failure_in(each.reply or b"") == DUPLICATE_KEY and Request.of(each.command) == request
            for each in commands
        )
    )


def _held(worker: str, name: str, start: int, end: int | None, *, is_row: bool) -> SqlLock:
    return SqlLock(worker, name, start, True, 0, None, end, end is not None, is_row=is_row)
