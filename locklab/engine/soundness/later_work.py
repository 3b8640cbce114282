"""Detect work that is not due at the start time.

The start time is chosen by the names of columns and keys, which may be in any language. This probe
relies on behavior instead: it runs each worker alone after a few of the times in the initial data.

Reaching the work after a pause is not enough. A lost update then looks like a serial run in which
one of the workers came too early.

Refilling a cache is not such work. It is recognized by its effect: the worker stores the very value
that has just expired, with a new TTL, and ends and prints as it did before.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.incidental import moves_timestamp
from locklab.engine.invariants.name_guesses import explain_guess, is_bookkeeping, is_cache
from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.start_time import format_start, later_starts
from locklab.engine.model.timestamps import start_s
from locklab.engine.model.verdict import Doubt, Reason

_EFFECT = "an external system"
_NUMBERS = re.compile(r"[0-9*]+")


def find_later_work(serial: SerialExecutions, guesses: set[str]) -> Doubt | None:
    """Report a worker that does more if it starts later. One that does less has met an expiry.

    Args:
        guesses: receives a sentence for the work that goes unreported because of its name.
    """
    for start in later_starts(serial.contents(serial.start)):
        now = {worker: _work(serial, worker, 0) for worker in sorted(serial.worker_names)}
        reached = {name for work in now.values() for name in work}
        for worker in now:
            later = _work(serial, worker, (start - start_s()) * 1_000)
            added = later.keys() - reached
            guesses.update(later[name] for name in added)
            data = [name for name in added if not later[name]]
            if data and all(guess or name in later for name, guess in now[worker].items()):
                time = format_start(start)
                details = {"worker": worker, "data": min(data), "time": time}
                return Doubt(Reason.WORK_NOT_DUE, details, retry_with={"start": time})
    return None


def _work(serial: SerialExecutions, worker: str, delay_ms: int) -> dict[str, str]:
    stores = serial.space.store_states
    state = stores.advance_time(serial.start, delay_ms).store_state if delay_ms else serial.start
    run = serial.try_alone(worker, state)
    if run is None:
        return {}
    return _targets(lasting_writes(serial, run, state), (event.name for event in run.events))


def lasting_writes(serial: SerialExecutions, run: SoloRun, state: int) -> list[Write]:
    """Return the net changes of a run that began in this store state, apart from cache refills."""
    writes = list(writes_between(serial.contents(state), serial.contents(run.store_state)))
    if state != serial.start and _has_same_outcome(run, serial.run_alone(run.worker, serial.start)):
        expired = _expired_values(serial, state)
        writes = [write for write in writes if not _is_refill(write, expired)]
    return writes


def _has_same_outcome(run: SoloRun, other: SoloRun | None) -> bool:
    """Whether two runs end in the same way, print the same, and report the same events."""
    if other is None or (run.ended, run.ended.printed) != (other.ended, other.ended.printed):
        return False
    first, second = (
        [event.name for event in each.events if event.name != "note"] for each in (run, other)
    )
    return first == second


def _expired_values(serial: SerialExecutions, state: int) -> dict[Location, Record]:
    """Return the initial data whose TTL has run out by the time of a store state."""
    changes = writes_between(serial.contents(serial.start), serial.contents(state))
    return {change.record.location: change.record for change in changes}


def _is_refill(write: Write, expired: Mapping[Location, Record]) -> bool:
    """Whether a write only restores an expired value, again with a TTL, as a cache does."""
    record, old = write.record, expired.get(write.record.location)
    return old is not None and old.cells == record.cells and record.expires_at_ms is not None


def _targets(writes: Iterable[Write], events: Iterable[str]) -> dict[str, str]:
    """Map the changed data to the guess by which it is not business data, or to ""."""
    targets = {_EFFECT: ""} if "effect" in events else {}
    for write in writes:
        if not moves_timestamp(write):
            record = write.record
            name = _NUMBERS.sub("*", pattern_for(record))  # a key may contain the date
            guessed = [record] if is_bookkeeping(record) or is_cache(record) else []
            guess = explain_guess(guessed, "work on it that is not yet due was not checked")
            targets[f"{name}.{write.column}".rstrip(".")] = guess
    return targets
