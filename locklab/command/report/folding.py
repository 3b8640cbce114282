"""Select the steps that a report never folds, so that it shows the bug even if it misnames it."""

import re
from collections.abc import Iterator, Set
from dataclasses import replace
from itertools import groupby

from locklab.command.report.races import (
    Operation,
    selected_values,
    stale_reads,
    versions_of_wrong_row,
)
from locklab.engine.invariants.locks.leases import lease_spans
from locklab.engine.invariants.name_guesses import is_lock_name
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.engine.model.trace import Trace
from locklab.stores.transactions import in_transaction_after

_RELEASE_FUNCTION = re.compile(r"release_(all_)?lock|pg_advisory_unlock")


def essential_steps(
    trace: Trace, accesses: list[Operation], damaged: list[Operation], diagnosed: Set[int]
) -> set[int]:
    """Return the steps that touch the wrong value, and the releases and commits between them.

    A later commit is included too, if another worker's read came too early for it.

    Args:
        accesses: all reads and writes in the trace.
        damaged: those of the keys and tables that the violation mentions.
        diagnosed: the steps that the diagnosis shows, which may touch other data.
    """
    commands = exchanges(trace)
    wrong = list(_wrong_values(trace, damaged))
    rows = [row for value in wrong for row in value.rows]
    elsewhere = {each.step for each in damaged if each.rows}
    elsewhere -= {each.step for each in damaged if any(row in rows for row in each.rows)}
    touching = [
        each
        for each in commands
        if each.sent.number not in elsewhere and any(_touches(each, value) for value in wrong)
    ]
    steps = set(_without_polls(touching, {each.step for each in damaged if each.is_write}))
    leases = lease_spans(step.transition for step in trace.steps)
    ends = {each.end for each in leases if each.end and each.is_released}
    ends |= {
        each.sent.number for each in commands if releases_sql_lock(each) or _ends_transaction(each)
    }
    shown = steps | {each.step for each in accesses if each.step in diagnosed}
    commits = {
        missed.visible_at
        for read, missed in stale_reads(accesses)
        if missed.step < read.step and {read.step, missed.step} <= shown
    }
    return steps | commits | {end for end in ends if shown and min(shown) < end < max(shown)}


def releases_sql_lock(exchange: Exchange) -> bool:
    """Whether a statement releases a named or advisory lock, or deletes from a table of locks."""
    if (statement := exchange.command.statement) is None:
        return False
    is_row = statement.verb == "DELETE" and any(map(is_lock_name, statement.access.tables_written))
    return is_row or any(map(_RELEASE_FUNCTION.match, statement.functions))


def _ends_transaction(exchange: Exchange) -> bool:
    command = exchange.command
    return bool(command.statement) and in_transaction_after(command.argvs[0]) is False


def _wrong_values(trace: Trace, damaged: list[Operation]) -> Iterator[Operation]:
    """Narrow a table down to the row that the violation names, or else to the written rows."""
    for target, access in {each.target: each for each in damaged}.items():
        if rows := versions_of_wrong_row(trace, access.exchange.command.store, target):
            yield replace(access, rows=rows)
        else:
            yield from [e for e in damaged if e.is_write and e.target == target] or [access]


def _touches(exchange: Exchange, value: Operation) -> bool:
    """Unlike an `Operation`, this includes a write that failed or changed nothing."""
    command = exchange.command
    if command.statement is None:
        return exchange.sent.number == value.step or mentions_key(command, value.target)
    if value.target not in command.statement.access.tables:
        return False
    return replace(value, where=selected_values(command)).selects(value)


def _without_polls(commands: list[Exchange], writes: Set[int]) -> Iterator[int]:
    """Of a series in which a worker repeats a command and gets the same reply, yield the ends."""

    def poll(each: Exchange) -> object:  # An attempt to acquire a lock may send a new token.
        statement = each.command.statement
        return each.worker, statement.text if statement else Request.of(each.command), each.reply

    for _, series in groupby(sorted(commands, key=lambda each: each.worker), poll):
        repeats = list(series)
        for each in repeats:
            if each is repeats[0] or each is repeats[-1] or each.sent.number in writes:
                yield from (each.sent.number, each.completed.number)
