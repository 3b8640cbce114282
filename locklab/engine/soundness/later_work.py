"""Detect work that is not due at the start time.

The start time is chosen by the names of columns and keys, which may be in any language. This probe
relies on behavior instead: it runs each worker alone after a few of the times in the initial data.

Reaching the work after a pause is not enough. A lost update then looks like a serial run in which
one of the workers came too early.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.incidental import moves_timestamp
from locklab.engine.invariants.name_guesses import is_bookkeeping, is_cache
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.start_time import format_start, later_starts
from locklab.engine.model.timestamps import start_s
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.runtime.time_limit import OutOfTime

_EFFECT = "an external system"
_NUMBERS = re.compile(r"[0-9*]+")


def find_later_work(serial: SerialExecutions) -> Doubt | None:
    """Report a worker that does more if it starts later. One that does less has met an expiry."""
    for start in later_starts(serial.contents(serial.start)):
        now = {worker: _work(serial, worker, 0) for worker in sorted(serial.worker_names)}
        reached = set[str]().union(*now.values())
        for worker in now:
            later = _work(serial, worker, (start - start_s()) * 1_000)
            if later - reached and later >= now[worker]:
                time = format_start(start)
                details = {"worker": worker, "data": min(later - reached), "time": time}
                return Doubt(Reason.WORK_NOT_DUE, details, retry_with={"start": time})
    return None


def _work(serial: SerialExecutions, worker: str, delay_ms: int) -> set[str]:
    stores = serial.space.store_states
    state = stores.advance_time(serial.start, delay_ms).store_state if delay_ms else serial.start
    try:
        run = serial.run_alone(worker, state)
    except OutOfTime:
        raise
    except LabkitError:  # an error outside the bounds must not abort the search
        return set()
    if run is None:
        return set()
    writes = writes_between(serial.contents(state), serial.contents(run.store_state))
    return _targets(writes, (event.name for event in run.events))


def _targets(writes: Iterable[Write], events: Iterable[str]) -> set[str]:
    """Name the business data. Numbers are masked, because a key may contain the date."""
    return {
        f"{_NUMBERS.sub('*', pattern_for(write.record))}.{write.column}".rstrip(".")
        for write in writes
        if not (is_bookkeeping(write.record) or is_cache(write.record) or moves_timestamp(write))
    } | ({_EFFECT} if "effect" in events else set())
