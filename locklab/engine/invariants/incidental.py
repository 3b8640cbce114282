"""Recognize what a job writes or prints even if it does not get to its work.

These are guesses, so they only withhold evidence for "holds". The data is still compared.

Known gap: a job that skips its work may write something that is mistaken for work, such as a count
of its runs or a "last seen" key without a TTL. Logs and failures are recognized by common English
words, so a row in `protokoll` counts as work too. If the invariant is a Python function, any change
counts as work.
"""

from collections import defaultdict
from collections.abc import Callable, Container, Hashable, Iterator

from locklab.engine.invariants.data_access import DataAccess, Write
from locklab.engine.invariants.name_guesses import (
    is_cache,
    is_error_message,
    is_failed_status,
    is_session,
)
from locklab.engine.invariants.serial.comparison.atoms import DAY_MS, NUMBER, split
from locklab.engine.invariants.serial.comparison.records import Kind, Record


def printed_error(data: DataAccess) -> str | None:
    """Return an error message if every worker prints one when it runs alone."""
    errors = [next(filter(is_error_message, lines), None) for lines in data.solo_output]
    return errors[0] if errors and all(errors) else None


def substantial_writes(data: DataAccess) -> Iterator[Write]:
    """Yield the writes other than locks, cache fills, sessions, heartbeats and failure records."""
    alone = [write for writes in data.solo_writes for write in writes]
    failed = {write.record.location[0] for write in alone if _records_failure(write)}
    shared = _in_every_run(data, lambda write: write.target)
    heartbeats = {write.target for write in alone}
    heartbeats -= {write.target for write in alone if not _is_heartbeat(write, data, shared)}
    agreed = _in_every_run(data, lambda write: (write.record.location, write.record.cells))
    usual = defaultdict(set)
    for write in alone if data.has_requests else ():
        usual[write.target].add(_timeless(write.record))
    modified = {write.record.location for write in data.writes() if write.old}
    for write in data.writes_except_locking():
        location = write.record.location
        is_fill = location not in modified and _is_cached(write.record, agreed)
        is_middleware = (
            data.has_requests
            and is_session(write.record)
            and not _accumulates(write, usual[write.target])
        )
        is_routine = is_fill or is_middleware or write.target in heartbeats
        if not (is_routine or location[0] in failed):
            yield write


def _in_every_run(data: DataAccess, key: Callable[[Write], Hashable]) -> set[Hashable]:
    """Return what the writes of all workers have in common when each runs alone."""
    runs = [set(map(key, writes)) for writes in data.solo_writes]
    return set.intersection(*runs) if runs else set()


def _accumulates(write: Write, usual: Container[tuple[str, ...]]) -> bool:
    """Whether a write turns what one worker stores alone into something that none stores alone.

    Two items in a cart do that, whereas each request's routine update replaces the previous one.
    """
    old = write.old and _timeless(write.old)
    return old in usual and _timeless(write.record) not in usual


def _timeless(record: Record) -> tuple[str, ...]:
    """Return a record's name and values without their timestamps and tokens."""
    values = [split(cell.text or "") for cell in record.cells]
    atoms = (atom for value in values for atom in value.atoms)
    numbers = (atom.text for atom in atoms if atom.kind == NUMBER and not atom.timestamp)
    return record.name, *(value.template for value in values), *numbers


def _is_cached(record: Record, agreed: Container[Hashable]) -> bool:
    """Whether this is named like a cache, or is an expiring value that all workers agree on."""
    is_temporary = record.kind is Kind.VALUE and record.expires_at_ms is not None
    return is_cache(record) or (is_temporary and (record.location, record.cells) in agreed)


def _records_failure(write: Write) -> bool:
    old_cells = write.old.cells if write.old else ()
    texts = (cell.text or "" for cell in write.record.cells if cell not in old_cells)
    return any(is_failed_status(text) or is_error_message(text) for text in texts)


def _is_heartbeat(write: Write, data: DataAccess, shared: Container[Hashable]) -> bool:
    """Whether only the current time is stored. Filling in a NULL, as in `paid_at`, is work."""
    stored_ms = _time_ms(write.record, write.column)
    if stored_ms is None or not 0 <= stored_ms <= data.solo_end_ms:
        return False
    if write.old or write.record.kind is not Kind.VALUE:
        return moves_timestamp(write)
    return write.target in shared or write.record.expires_at_ms is not None


def moves_timestamp(write: Write) -> bool:
    """Whether a write replaces one timestamp by another."""
    if write.old is None or write.old == write.record:
        return False
    return all(_time_ms(record, write.column) is not None for record in (write.old, write.record))


def _time_ms(record: Record, column: str) -> int | None:
    """Return the value of a column if it is nothing but a timestamp with a time of day."""
    parts = split(dict(record.cells).get(column) or "")
    timestamp = parts.atoms[0].timestamp if parts.template.strip("'\"") == "#" else None
    return timestamp.ms if timestamp and timestamp.resolution_ms < DAY_MS else None
