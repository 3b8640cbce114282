"""Show what the workers do when they run one at a time, so that a reader can judge a pass.

A check that compares with serial runs passes if those runs are wrong too, or do nothing:

    A got 200 (credited), and changed wallets.credit by +50.
    B got 200 (credited), and changed wallets.credit by +50.

The checker cannot know that this voucher is for a single use, but its author sees that at once.
"""

import functools
import re
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator
from decimal import Decimal

from locklab.engine.invariants.effects import add_effects
from locklab.engine.invariants.locks.leases import writes_if_absent
from locklab.engine.invariants.name_guesses import (
    is_bookkeeping,
    is_lock_name,
    is_session,
    throttle_keys,
)
from locklab.engine.invariants.serial.comparison.records import Kind, Record, delta
from locklab.engine.invariants.serial.comparison.variation import reseeded
from locklab.engine.invariants.serial.net_changes import is_probe
from locklab.engine.invariants.serial.outcome.conflicts import (
    DUPLICATE_KEY,
    Request,
    failure_in,
    is_refusal,
)
from locklab.engine.invariants.serial.outcome.history import is_within
from locklab.engine.invariants.serial.serializability import RunsByOrder, SerialExecutions, SoloRun
from locklab.engine.model import resp
from locklab.engine.model.answer import answer_in
from locklab.engine.model.commands import Command
from locklab.engine.model.contents import differences
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.redaction import describe_ending, masked, names_secret, quoted
from locklab.engine.model.store import Key
from locklab.engine.model.transitions import stored_names
from locklab.engine.report import SerialPart
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.state_space import StateSpace

#: An amount or a count. A longer number may be a Unix time.
_QUANTITY = re.compile(r"-?[0-9]{1,8}(\.[0-9]+)?")
#: A part of a quantity that `masked` would hide.
_LONG_NUMBER = re.compile(r"(?<![^\W_])[0-9]{4,8}(?![^\W_])")
_STATUS_NAME = re.compile(r"status|state", re.I)
_MAX_ORDERS = 2
_OTHER_ROW = " in another row"


def summarize_serial_runs(space: StateSpace) -> tuple[tuple[SerialPart, ...], ...]:
    """Describe one serial order, and a second one if something else happens in it."""
    serial = SerialExecutions(space, may_idle=False)
    try:
        results = serial.results(serial.worker_names)
    except LabkitError:  # A query does not need serial runs, so its verdict stands without them.
        return ()
    repetitions = functools.cache(lambda: _repetitions(serial))
    orders = sorted(tuple(_summarize_order(result.runs, repetitions)) for result in results)
    distinct: dict[object, tuple[SerialPart, ...]] = {}
    for order in orders:
        parts = ((part.ending, str(part.changes).replace(_OTHER_ROW, "")) for part in order)
        distinct.setdefault(tuple(sorted(parts)), order)
    return tuple(distinct.values())[:_MAX_ORDERS]


def _repetitions(serial: SerialExecutions) -> RunsByOrder:
    """Repeat the serial runs with other random values. The pass stands if time runs out."""
    if any(
        reseeded(each, programs=True) is each for each in serial.space.reply_tree.workers.values()
    ):
        return {}  # The same values would come again, which shows nothing.
    try:
        return serial.reseeded_runs()
    except OutOfTime:
        return {}


def _summarize_order(
    runs: Iterable[SoloRun], repetitions: Callable[[], RunsByOrder]
) -> Iterator[SerialPart]:
    updated: dict[str, set[str]] = {}
    order: tuple[str, ...] = ()
    for run in runs:
        order += (run.worker,)
        numbers = _masked_numbers(run)
        repetition = repetitions().get(order) if numbers else None
        yield _summarize(run, updated, numbers & _masked_numbers(repetition) if repetition else ())


def _masked_numbers(run: SoloRun) -> set[str]:
    """Return the numbers in a worker's result and effects that may be shown if they never vary.

    One that it exchanges with a key or column such as "pin" is a secret, even if it is fixed.
    """
    operations = [str(effect.operation) for effect in add_effects((), run.events)]
    answer = answer_in(run.ended)
    result = [answer.extract] if answer else [str(run.ended), *run.ended.printed[-1:]]
    text = " ".join([*result, *operations])
    numbers = set(_LONG_NUMBER.findall(text))
    for step in run.steps if numbers else ():
        if names_secret(
            exchange := f"{step.command} {resp.show(step.reply) if step.reply else ''}"
        ):
            numbers.difference_update(_LONG_NUMBER.findall(exchange))
    return numbers


def _summarize(run: SoloRun, updated: dict[str, set[str]], shown: Container[str]) -> SerialPart:
    effects = [
        f'had the effect "{quoted(str(effect.operation), shown)}"'
        for effect in add_effects((), run.events)
    ]
    emails = [f'sent the email "{quoted(e.email.subject)}"' for e in run.events if e.email]
    counts = Counter([*_busy_locks(run), *effects, *emails, *_net_changes(run, updated)])
    changes = (f"{text} ({count} times)" if count > 1 else text for text, count in counts.items())
    return SerialPart(run.worker, describe_ending(run.ended, shown), tuple(changes))


def _busy_locks(run: SoloRun) -> Iterable[str]:
    """Name the locks that refused a worker, unless it later acquired or changed them."""
    busy: dict[str, str] = {}
    for step in run.steps:
        if not (step.command and step.reply):
            continue
        target = Request.of(step.command).target
        if _is_refused_claim(step.command, step.reply, target):
            table = target.partition(".")[2] if step.command.statement else ""
            lock = f"a lock in {table}" if table else f'the lock "{masked(target)}"'
            busy[target] = f"found {lock} busy"
        elif any(is_within((name, ""), target) for name in stored_names(step)):
            busy.pop(target, None)
    throttles = throttle_keys(busy)
    return [text for target, text in busy.items() if target not in throttles]


def _is_refused_claim(command: Command, reply: bytes, target: str) -> bool:
    if command.statement is None:
        return writes_if_absent(command) and is_refusal(command, reply)
    is_rejected = failure_in(reply) == DUPLICATE_KEY or is_refusal(command, reply)
    return command.name == "INSERT" and is_lock_name(target) and is_rejected


def _net_changes(run: SoloRun, updated: dict[str, set[str]]) -> Iterator[str]:
    """Describe what a worker leaves changed, with sessions and logs last.

    This follows its steps, because a queue worker's jobs alternate with the other workers.
    `updated` has the rows of each table that earlier workers updated, and gains this worker's.
    """
    earlier = {table: set(rows) for table, rows in updated.items()}
    first: dict[str, Key | None] = {}
    last: dict[str, Key | None] = {}
    for step in (step for step in run.steps if not is_probe(step)):
        before, after = differences(step.before, step.after)
        for name in before.keys() | after.keys():
            first.setdefault(name, before.get(name))
            last[name] = after.get(name)
    start, end = ({name: key for name, key in side.items() if key} for side in (first, last))
    new, old = ({record.location: record for record in side} for side in delta(start, end))
    for record in sorted((old | new).values(), key=_rank):
        if record.location not in new:
            yield f"deleted {'a row of ' if record.table else ''}{_name(record)}"
        elif record.table and record.location not in old:
            yield f"added a row to {_name(record)}"
        else:
            is_other = record.table in earlier and record.name not in earlier[record.table]
            for text in _updates(record, old.get(record.location)):
                yield text + _OTHER_ROW if is_other else text
            if record.table:
                updated.setdefault(record.table, set()).add(record.name)


def _rank(record: Record) -> tuple[bool, tuple[str, str]]:
    return is_bookkeeping(record) or is_session(record), record.location


def _name(record: Record) -> str:
    return record.table.partition(".")[2] or masked(record.qualified_name)


def _updates(record: Record, old: Record | None) -> Iterator[str]:
    """Name each changed value. Only quantities and statuses are shown."""
    if old and old.cells == record.cells:
        yield f"changed the TTL of {_name(record)}"
        return
    if record.kind is Kind.LIST:
        yield f"changed {_name(record)}"
        return
    previous = dict(old.cells) if old else {}
    for column, value in record.cells:
        if value != previous.get(column):
            name = f"{_name(record)}.{column}" if column else _name(record)
            yield _update(name, column or name, previous.get(column) or "", value or "NULL")


def _update(name: str, field: str, old: str, new: str) -> str:
    if new == "NULL":
        return f"cleared {name}"
    if not names_secret(field):
        if _QUANTITY.fullmatch(old) and _QUANTITY.fullmatch(new):
            return f"changed {name} by {Decimal(new) - Decimal(old):+}"
        if (_STATUS_NAME.search(field) or _QUANTITY.fullmatch(new)) and quoted(new) == new:
            return f"set {name} to {new}"
    return f"set {name}"
