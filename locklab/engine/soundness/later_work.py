"""Detect work that is not due at the start time.

The start time is chosen by the names of columns and keys, which may be in any language. This probe
relies on behavior instead: it runs each worker alone after a few of the times in the initial data.

Reaching the work after a pause is not enough. A lost update then looks like a serial run in which
one of the workers came too early.

Known gap: a job may skip an alert because a key such as `alerted-recently` has not expired. That
goes unreported if the skipped code changes only that key, a cache or a bookkeeping table.
"""

import re

from locklab.engine.invariants.name_guesses import is_bookkeeping, is_cache, leave_out
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.start_time import format_start, later_starts
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.findings import Findings
from locklab.engine.soundness.other_times import RunAt, virtual_ms

_EFFECT = "an external system"
_NUMBERS = re.compile(r"[0-9*]+")


def find_later_work(serial: SerialExecutions) -> Doubt | None:
    """Report a worker that does more if it starts later. One that does less has met an expiry."""
    for start in later_starts(serial.contents(serial.start)):
        now = {worker: _targets(RunAt(serial, worker, 0)) for worker in sorted(serial.worker_names)}
        reached = {name for work in now.values() for name in work}
        for worker in now:
            later = _targets(RunAt(serial, worker, virtual_ms(start)))
            added = sorted(later.keys() - reached)
            data = [name for name in added if not _is_left_out(later[name], serial.space.findings)]
            if data and all(_is_routine(now[worker][name]) for name in now[worker].keys() - later):
                time = format_start(start)
                details = {"worker": worker, "data": min(data), "time": time}
                return Doubt(Reason.WORK_NOT_DUE, details, retry_with={"start": time})
    return None


def _is_routine(record: Record | None) -> bool:
    return record is not None and (is_bookkeeping(record) or is_cache(record))


def _is_left_out(record: Record | None, findings: Findings) -> bool:
    consequence = "work on it that is not yet due was not checked"
    return bool(record and leave_out([record], _is_routine, findings, consequence))


def _targets(run: RunAt) -> dict[str, Record | None]:
    """Map the name of each change to its record. A side effect has none."""
    targets: dict[str, Record | None] = {_EFFECT: None} if "effect" in run.event_names else {}
    for write in run.work():
        name = _NUMBERS.sub("*", pattern_for(write.record))  # a key may contain the date
        targets[f"{name}.{write.column}".rstrip(".")] = write.record
    return targets
