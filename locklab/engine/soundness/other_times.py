"""Run a worker alone on the initial data, but at another time, and see what it does.

Three probes share this experiment. Each chooses its own times, and looks for something else:

    probe          times                     looks for                       result
    earlier_work   before the start          a command that is not sent now  START_TOO_LATE
    later_work     after the stored times    data that is not changed now    WORK_NOT_DUE
    timed_work     around those, and later   a write that no schedule made   another search

Refilling a cache is not new work. It is recognized by its effect: the worker stores the very value
that has just expired, with a new TTL, and the rest of its `Conduct` stays the same.
"""

from collections.abc import Mapping

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.incidental import moves_timestamp
from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model import shapes
from locklab.engine.model.timestamps import start_s
from locklab.engine.search.conduct import Conduct


class RunAt:
    """What a worker does if it starts at `at_ms`, which is negative for an earlier start.

    A worker that does not finish, or that the checker cannot simulate, counts as doing nothing.
    """

    def __init__(self, serial: SerialExecutions, worker: str, at_ms: int) -> None:
        self._serial, self._start = serial, serial.start
        if at_ms:
            self._start = serial.space.store_states.advance_time(serial.start, at_ms).store_state
        if at_ms > 0:  # An expired session would hide whatever else the time changes.
            self._run = run = serial.try_arriving(worker, serial.start, at_ms)
        else:
            self._run = run = serial.try_alone(worker, self._start)
        self.steps = run.steps if run else ()
        self.commands = [step.command for step in self.steps if step.command]
        self.event_names = {event.name for event in run.events} if run else set()

    def writes(self) -> list[Write]:
        """Return the net changes to the data, other than a request's session."""
        changes = self._changes(self._start, self._run.store_state) if self._run else []
        sessions = self._serial.space.store_states.middleware.session_names
        return [each for each in changes if each.record.location[0] not in sessions]

    def work(self) -> list[Write]:
        """Return the writes that do more than move a timestamp or refill a cache."""
        serial, run = self._serial, self._run
        writes = [write for write in self.writes() if not moves_timestamp(write)]
        if run is None or _outcome(run) != _outcome(serial.run_alone(run.worker, serial.start)):
            return writes
        expiries = self._changes(serial.start, self._start)
        expired = {each.record.location: each.record for each in expiries}
        return [write for write in writes if not _is_refill(write, expired)]

    def _changes(self, before: int, after: int) -> list[Write]:
        return list(writes_between(self._serial.contents(before), self._serial.contents(after)))


def virtual_ms(unix_time_s: int) -> int:
    """Return the virtual time of a Unix time."""
    return (unix_time_s - start_s()) * 1_000


def _outcome(run: SoloRun | None) -> Conduct | None:
    """Return a run's conduct without its commands, which are judged by what they write."""
    return Conduct.of((), run.events, run.ended, mask=shapes.without_times) if run else None


def _is_refill(write: Write, expired: Mapping[Location, Record]) -> bool:
    """Whether a write only restores an expired value, again with a TTL, as a cache does."""
    record, old = write.record, expired.get(write.record.location)
    return old is not None and old.cells == record.cells and record.expires_at_ms is not None
