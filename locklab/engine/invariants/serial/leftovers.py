"""Find what a refused or failed worker leaves behind in a schedule that passes.

A quota and a rate limit send the same commands:

    INCR exports:today        B counts its request,
    SET lock NX -> nil        and is then refused.

That is right for a rate limit, but uses up a quota. Only the user can tell which it is, so the
verdict is "undecided". A user who accepts or ignores the key gets a pass, and one who forbids it as
a leftover gets a failure. A forbidden pattern that matches nothing written gets a warning.

The rows that a refused worker has inserted are leftovers too, if `left_rows` finds them harmless.

Known gap: nothing is reported about a value that another worker has deleted or replaced by the end.
"""

import glob
from collections.abc import Iterable, Iterator, Mapping

from locklab.engine.invariants.locks.leases import lease_spans
from locklab.engine.invariants.name_guesses import is_session, throttle_keys
from locklab.engine.invariants.serial.cache_entries import CacheEntries
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.comparison.records import Kind, Record, records_of
from locklab.engine.invariants.serial.net_changes import (
    TTL,
    UNCHANGED,
    Change,
    is_increment,
    written_locations,
)
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.answer import answer_in
from locklab.engine.model.contents import overlay
from locklab.engine.model.conventions import Conventions
from locklab.engine.model.extension import extension
from locklab.engine.model.formatting import shortened
from locklab.engine.model.leftovers import Action, Cause, Leftover
from locklab.engine.model.store import without_database
from locklab.engine.model.transitions import matches
from locklab.engine.search.findings import Findings

_MAX_VALUES_WIDTH = 80


def find_leftovers(
    serial: SerialExecutions, store_state: int, history: History, stopped: Mapping[str, Cause]
) -> Iterator[tuple[str, Record, Leftover]]:
    """Yield each worker among the `stopped` that leaves something, with that record."""
    contents = serial.contents(store_state)
    ignored = serial.origin.comparison.ignored
    for change in sorted(history.changes, key=lambda each: (each.worker, each.location)):
        name, member = change.location
        if change.worker not in stopped or name not in contents:
            continue
        records = records_of(name, contents[name])
        record = next((each for each in records if member in (TTL, each.location[1])), None)
        if record is None or ignored.covers(record):
            continue
        cause = stopped[change.worker]
        action = _action(serial, store_state, history, change, record, cause)
        if action and not serial.shared(CacheEntries).is_fresh_shared_entry(name, store_state):
            actor = _actor(serial, change.worker)
            pattern = narrow_pattern(serial, record)
            is_throttle = name in throttle_keys(overlay(contents))
            role = f" ({extension(Conventions).throttle_label})" if is_throttle else ""
            yield change.worker, record, Leftover(cause, action, pattern, actor, role)


def rows_left(serial: SerialExecutions) -> Iterator[tuple[str, Record, Leftover]]:
    """Like `find_leftovers`, for the rows that this view leaves out of the comparison."""
    left = serial.options.left_rows
    for worker, row in sorted(left.rows if left else (), key=lambda each: each[1].location):
        actor, role = _actor(serial, worker), _values(row)
        yield worker, row, Leftover(Cause.REFUSED, Action.INSERTED, pattern_for(row), actor, role)


def _values(row: Record) -> str:
    """Show what a row holds, because only the user can tell an empty cart from a debit."""
    cells = ", ".join(f"{column}={text}" for column, text in row.cells if text is not None)
    return cells and f" ({shortened(cells, _MAX_VALUES_WIDTH)})"


def _actor(serial: SerialExecutions, worker: str) -> str:
    alone = serial.run_alone(worker, serial.start)
    return "request" if alone and answer_in(alone.ended) else "worker"


def expiring_claims(
    serial: SerialExecutions, store_state: int, changes: Iterable[Change]
) -> dict[str, str]:
    """Map the keys that these changes have created atomically, with a TTL, to their workers."""
    contents, found = serial.contents(store_state), {}
    for change in changes:
        name = change.location[0]
        if name not in contents or contents[name].expires_at_ms is None:
            continue
        alone = serial.run_alone(change.worker, serial.start)
        if alone and any(span.is_atomic and span.key == name for span in lease_spans(alone.steps)):
            found[name] = change.worker
    return found


def record_writes(serial: SerialExecutions, history: History, forbidden: Ignored) -> None:
    """Note which forbidden patterns match what a schedule wrote, whether or not it is left over."""
    findings = serial.space.findings
    for record in _written_records(serial, history):
        forbidden.covers(record)  # This adds to `matched`.
        if not record.table:
            findings.written_keys.add(without_database(record.container))
    for pattern in forbidden.patterns:
        findings.forbidden[pattern] = (
            findings.forbidden.get(pattern) or pattern in forbidden.matched
        )


def _written_records(serial: SerialExecutions, history: History) -> Iterator[Record]:
    """Yield records without values, because a key or row may be gone by the end."""
    databases = tuple(f"{name}." for name in serial.space.store_states.stores if name != "redis")
    for change in history.changes:
        for table in change.tables:
            yield Record(Kind.ROW, f"{change.location[0]}.{table}", "", ())
        for location in written_locations(change):
            table, _, row = location[0].partition(" ")
            if row and table.startswith(databases):
                yield Record(Kind.ROW, table, row, ())
            elif f"{location[0]}." not in databases:  # Those only track a transaction.
                yield Record(Kind.VALUE, "", location[0], (), location=location)


def unmatched_leftovers(findings: Findings) -> tuple[tuple[str, str], ...]:
    """Return each forbidden pattern that matches nothing written, with a correction or ""."""
    unmatched = (pattern for pattern, has_match in findings.forbidden.items() if not has_match)
    return tuple((each, _with_prefix(each, findings.written_keys)) for each in unmatched)


def _with_prefix(pattern: str, keys: Iterable[str]) -> str:
    """Add the shortest prefix with which the pattern matches a key, or return "".

    >>> _with_prefix("quota:*", ["shop-total", "shop-quota:today"])
    'shop-quota:*'
    """
    prefixes = (key[:n] for key in keys for n in range(len(key)) if matches(key[n:], pattern))
    prefix = min(sorted(prefixes), key=len, default="")
    return prefix and glob.escape(prefix) + pattern


def narrow_pattern(serial: SerialExecutions, record: Record) -> str:
    """Name a key exactly if serial runs have it. `cache*` for a hashed key would cover too much."""
    states = serial.start, *serial.final_states(serial.worker_names)
    if record.table or all(record.location[0] not in serial.contents(each) for each in states):
        return pattern_for(record)
    return glob.escape(without_database(record.container))


def _action(
    serial: SerialExecutions,
    store_state: int,
    history: History,
    change: Change,
    record: Record,
    cause: Cause,
) -> Action | None:
    """Say what the worker has done to this record, or return None if that needs no condition."""
    location, worker = change.location, change.worker
    if change.new not in (None, UNCHANGED, serial.value(store_state, location)):
        return None  # Another worker has replaced the value.
    if location in serial.locks:
        # Every holder that fails leaves its locks, and a refusal may count in the lock itself.
        was_busy = location in history.conflicts_of(worker).contended
        return Action.ACQUIRED if cause is Cause.REFUSED and not was_busy else None
    if location[1] == TTL:
        initial = serial.contents(serial.start).get(location[0])
        if initial is None or initial.expires_at_ms is None:
            return None  # A new counter keeps its first TTL even if the increment is undone.
        is_longer = (record.expires_at_ms or 0) >= initial.expires_at_ms
        return None if is_longer and is_session(record) else Action.RENEWED
    if change.new is UNCHANGED and is_session(record):
        return None
    if change.delta and is_increment(history.changes, change):
        return Action.INCREMENTED if change.delta > 0 else Action.DECREMENTED
    is_private = Ignored(serial.options.private, set()).covers(record)
    return Action.STORED if record.expires_at_ms is not None or is_private else None
