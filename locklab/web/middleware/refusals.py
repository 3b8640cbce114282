"""Recognize what a framework's default middleware writes even in a request that is refused.

    SETEX session:B ...        It saves the session after every response, changed or not.
    INCR 5c785c03...           Laravel's `throttle` counts the request, beside 5c785c03...:timer.

Without this, such a write keeps the request from being left out of the serial run, and the report
blames the data under the lock. Only a save that changed nothing can lead to "holds".
"""

import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace

from locklab.engine.invariants.name_guesses import is_session, throttle_keys
from locklab.engine.invariants.serial.comparison.differences import Difference
from locklab.engine.invariants.serial.comparison.records import Record, records_of
from locklab.engine.invariants.serial.leftovers import narrow_pattern
from locklab.engine.invariants.serial.net_changes import (
    UNCHANGED,
    Change,
    is_increment,
    without_writes_to,
)
from locklab.engine.invariants.serial.outcome.history import History, is_within
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.contents import overlay
from locklab.engine.model.formatting import format_value
from locklab.engine.model.verdict import Doubt, Reason
from locklab.web.middleware.session_keys import KeyChange, differing_keys

#: The lengths in PHP's serialize(), which change with anything that is added.
_LENGTH = re.compile(r"\b[asO]:\d+:")
_MESSAGE_KEYS = {"errors", "error"}
SESSION = "a message in its session, as from back()->withErrors()"
THROTTLE = "its count in Laravel's rate limiter, as from the throttle middleware"
_KEY_CHANGES = {
    KeyChange.MISSING: "lacks",
    KeyChange.EXTRA: "also has",
    KeyChange.CHANGED: "has another value for",
}
_KEYS_MAX = 8  # for each kind of change


def without_unchanged_sessions(
    serial: SerialExecutions, store_state: int, history: History, changes: Iterable[Change]
) -> tuple[History, list[Record]]:
    """Drop the writes to sessions that equalled what was stored at that moment, and list those."""
    kept, sessions = history.changes, list[Record]()
    for change in changes:
        name = change.location[0]
        if change.new is UNCHANGED and (record := _session_in(serial, store_state, name)):
            own = frozenset(each for each in kept if each.worker == change.worker)
            if all(each.new is UNCHANGED for each in own if each.location[0] == name):
                kept = kept - own | without_writes_to(own, [name])
                sessions.append(record)
        for table in sorted(change.tables):  # These statements had no visible effect.
            if record := _session_in(serial, store_state, f"{name}.{table}".lower()):
                kept -= {change}
                change = change._replace(tables=change.tables - {table})
                kept |= {change} if change.tables else set()
                sessions.append(record)
    return history._replace(changes=kept), sessions


def middleware_data(
    serial: SerialExecutions, store_state: int, history: History, changes: Iterable[Change]
) -> dict[str, list[Record]]:
    """Return the records of `SESSION` and `THROTTLE` that these changes have written."""
    contents, found = serial.contents(store_state), dict[str, list[Record]]()
    throttles = throttle_keys(overlay(contents))
    for change in changes:
        name = change.location[0]
        for record in records_of(name, contents[name]) if name in contents else ():
            if name in throttles and _only_counts(serial, history, change):
                found.setdefault(THROTTLE, []).append(record)
            elif _only_adds_a_message(serial, history, change, record):
                found.setdefault(SESSION, []).append(record)
    return found


def patterns_for_all(serial: SerialExecutions, found: dict[str, list[Record]]) -> tuple[str, ...]:
    """Also name the other workers' keys of these kinds, because any of them may be refused."""
    records = [record for each in found.values() for record in each]
    for result in serial.results(serial.worker_names, 0):
        contents = overlay(serial.contents(result.store_state))
        throttles = throttle_keys(contents)
        used = {access.key for step in result.steps for access in step.accesses}
        records += (
            record
            for name in sorted(used & contents.keys())
            for record in records_of(name, contents[name])
            if (THROTTLE in found and name in throttles)
            or (SESSION in found and is_session(record))
        )
    return tuple(sorted({narrow_pattern(serial, record) for record in records}))


def as_doubt(found: dict[str, list[Record]], patterns: tuple[str, ...]) -> Doubt:
    details = {"data": ", and ".join(sorted(found))}
    return Doubt(Reason.MIDDLEWARE_DATA, details, retry_with={"ignore": patterns})


def describe_difference(serial: SerialExecutions, store_state: int, difference: Difference) -> str:
    """Name the keys in which a session differs, because a report masks its encoded payload."""
    actual, expected = difference.actual, difference.expected
    if not (actual and expected and is_session(actual)):
        return str(difference)
    workers, now_ms = serial.worker_names, serial.now_ms(store_state)
    groups = [workers, *(workers - {each} for each in sorted(workers))]
    states = (state for group in groups for state in serial.final_states(group, now_ms))
    ours = _stored_values(serial, [store_state], actual)
    theirs = _stored_values(serial, states, expected)
    columns = [cell.column for n, cell in enumerate(actual.cells) if n in difference.cells]
    for column in (each for each in columns if each in ours and each in theirs):
        if keys := differing_keys(ours[column], theirs[column]):
            changes = list(_describe_keys(keys))
            if others := [each for each in columns if each != column]:
                changes.append(f"differs in the row's {', '.join(others)}")
            return f"in this schedule, the session in {difference.subject} {'; it '.join(changes)}"
    return str(difference)


def _stored_values(
    serial: SerialExecutions, states: Iterable[int], record: Record
) -> dict[str, bytes | str]:
    """Find a record's strings by column. Its own cells have labels and escapes in their place."""
    name = record.location[0]
    for state in states:
        key = serial.contents(state).get(name)
        if key and record in records_of(name, key):
            row = key.table_row
            cells = zip(row.columns, row.values, strict=False) if row else [("", key.value)]
            return {column: value for column, value in cells if isinstance(value, bytes | str)}
    return {}


def _describe_keys(keys: dict[str, KeyChange]) -> Iterator[str]:
    for change, verb in _KEY_CHANGES.items():
        names = [key.encode(errors="backslashreplace") for key in keys if keys[key] is change]
        if shown := ", ".join(f'"{format_value(name)}"' for name in names[:_KEYS_MAX]):
            rest = len(names) - _KEYS_MAX
            yield f"{verb} {shown}" + (f" and {rest} more" if rest > 0 else "")


def _session_in(serial: SerialExecutions, store_state: int, target: str) -> Record | None:
    """Return a record of this key or table if it is a session. It need not expire."""
    records = (
        replace(record, expires_at_ms=0)
        for name, key in overlay(serial.contents(store_state)).items()
        if is_within((name, ""), target)
        for record in records_of(name, key)
    )
    return next(filter(is_session, records), None)


def _only_counts(serial: SerialExecutions, history: History, change: Change) -> bool:
    """Whether a write is an atomic increment, or starts a window that no other worker uses."""
    is_new = change.location[0] not in serial.contents(serial.start)
    return is_increment(history.changes, change) or (is_new and _is_own(history, change))


def _only_adds_a_message(
    serial: SerialExecutions, history: History, change: Change, record: Record
) -> bool:
    """Whether the worker's own session has gained an error, and lost neither data nor time."""
    if record.table or not (is_session(record) and _is_own(history, change)):
        return False
    name, start = record.location[0], serial.contents(serial.start)
    initial = list(records_of(name, start[name])) if name in start else []
    old, new = _words(initial), _words([record])
    is_shorter = any((e.expires_at_ms or math.inf) > (record.expires_at_ms or 0) for e in initial)
    return old <= new and not (is_shorter or _MESSAGE_KEYS.isdisjoint(new - old))


def _is_own(history: History, change: Change) -> bool:
    name, worker = change.location[0], change.worker
    return all(each.worker == worker for each in history.changes if each.location[0] == name)


def _words(records: Iterable[Record]) -> Counter[str]:
    text = " ".join(cell.text or "" for record in records for cell in record.cells)
    return Counter(re.findall(r"\w+", _LENGTH.sub(" ", text)))
