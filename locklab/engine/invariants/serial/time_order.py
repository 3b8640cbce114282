"""Find stored times that are out of order, in a way that makes a later run skip work.

Each timestamp may differ from the serial run by the time that passed, so two of them can swap
places. For example, A changes an item, and B copies the items that changed since its last run:

    run                                         items.updated_at    syncs.last_run_at
    serial, B and then A                        12:00:10            12:00:00
    A reads its clock, B runs, A commits        12:00:00            12:00:10

The item has been copied in neither, so the data matches. Most such swaps are harmless, because
nothing compares the two times. An experiment decides: each worker runs once more on both results.
Here, B copies the item after the serial run, but not after the schedule.

The experiment is repeated much later. If the work is done then, it was merely not due yet.

Known gap: the skipped item is missed if the next run still copies other rows. It is also missed if
the row's time and the last sync's time are in the same column or key, if the latter expires, or if
work is repeated rather than skipped.
"""

import functools
from collections.abc import Iterator
from itertools import combinations
from typing import NamedTuple

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.effects import add_effects
from locklab.engine.invariants.serial.comparison.differences import SERIALLY
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.serializability import SerialExecutions, SerialResult
from locklab.engine.model import violations
from locklab.engine.model.timestamps import DAY_S, dates
from locklab.engine.model.violations import Breach, Violation

_SOON_MS, _MUCH_LATER_MS = 2_000, 400 * DAY_S * 1_000


class Place(NamedTuple):
    """A table or key, named by the pattern that would ignore it, and a column of a table."""

    container: str
    column: str

    def __str__(self) -> str:
        return ".".join(filter(None, self))


class SkippedWork(NamedTuple):
    """Two times that have swapped places, and the work that a worker's next run then omits."""

    earlier: Place
    later: Place
    worker: str
    work: str

    def __str__(self) -> str:
        return (
            f"{self.earlier} ends up with an earlier time than {self.later}. The next run of "
            f"worker {self.worker} then does not {self.work}, but would {SERIALLY}"
        )

    def as_violation(self) -> Violation:
        # A place with a column is in a table. The report finds its steps without any help.
        keys = (each.container for each in (self.earlier, self.later) if not each.column)
        data = map(violations.Place, keys)
        return Violation(str(self), Breach.DATA, workers=[self.worker], data=data)


class TimeOrder:
    """`violation` examines a final store state whose data matches a serial run."""

    def __init__(self, serial: SerialExecutions) -> None:
        self._serial = serial
        self._times = functools.cache(self._find_times)
        self.violation = functools.cache(self._find_violation)

    def _find_violation(self, actual: int) -> SkippedWork | None:
        """Return the skipped work, unless some serial order with this data skips it too."""
        serial = self._serial
        if len(set(self._times(serial.start, actual).values())) < 2:
            return None
        results = serial.results(serial.worker_names, serial.now_ms(actual))
        if not any(self._swap(actual, result) for result in results):
            return None
        # Of the runs in one order, take the slowest, whose times are the least likely to be equal.
        by_order = {
            tuple(run.worker for run in result.runs): result
            for result in sorted(results, key=self._duration)
            if not serial.comparison.differences(actual, result.store_state)
        }
        if not all(self._swap(actual, result) for result in by_order.values()):
            return None
        findings = [self._compare(actual, by_order[order]) for order in sorted(by_order)]
        return findings[0] if findings and all(findings) else None

    def _duration(self, result: SerialResult) -> tuple[int, int]:
        ends = [self._serial.now_ms(run.store_state) for run in result.runs]
        return ends[-1] - ends[0], -ends[0]

    def _swap(self, actual: int, result: SerialResult) -> tuple[Place, Place] | None:
        """Find a time that is earlier than one which a previous worker of `result` stored."""
        start = self._serial.start
        ours, theirs = self._times(start, actual), self._times(start, result.store_state)
        last_writer = {
            place: index
            for index, run in enumerate(result.runs)
            if run.start is not None
            for place in self._times(run.start, run.store_state)
            if place in ours and place in theirs
        }
        for first, second in combinations(sorted(last_writer, key=last_writer.__getitem__), 2):
            is_swapped = theirs[first] <= theirs[second] and ours[second] < ours[first]
            if is_swapped and last_writer[first] < last_writer[second]:
                return second, first
        return None

    def _compare(self, actual: int, result: SerialResult) -> SkippedWork | None:
        swap = self._swap(actual, result)
        assert swap is not None
        for worker in sorted(self._serial.worker_names):
            skipped = functools.partial(self._skipped, worker, actual, result.store_state)
            if (soon := skipped(_SOON_MS)) and (forever := soon & skipped(_MUCH_LATER_MS)):
                return SkippedWork(*swap, worker, min(forever))
        return None

    def _skipped(self, worker: str, actual: int, expected: int, delay_ms: int) -> set[str]:
        at_ms = max(map(self._serial.now_ms, (actual, expected))) + delay_ms
        usual = self._work(worker, expected, at_ms)
        if not usual or (done := self._work(worker, actual, at_ms)) is None:
            return set()
        return usual - done

    def _work(self, worker: str, store_state: int, at_ms: int) -> set[str] | None:
        """Return what another run of a worker does, or None if it cannot be run."""
        start = self._serial.space.store_states.advance_time(store_state, at_ms).store_state
        if (run := self._serial.try_alone(worker, start)) is None:
            return None
        writes = self._writes(start, run.store_state)
        work = {f"change {_place(write, write.column)}" for write in writes}
        return work | ({"have a side effect"} if add_effects((), run.events) else set())

    def _find_times(self, before: int, after: int) -> dict[Place, int]:
        """Return the latest time that was written to each place between two store states."""
        times: dict[Place, int] = {}
        for write in self._writes(before, after):
            for column, text in write.record.cells if write.record is not write.old else ():
                is_ignored = self._serial.comparison.ignored.covers_column(write.record, column)
                if write.column in ("", column) and not is_ignored:
                    for time in dates(text or ""):
                        place = _place(write, column)
                        times[place] = max(time.ms, times.get(place, time.ms))
        return times

    def _writes(self, before: int, after: int) -> Iterator[Write]:
        serial, ignored = self._serial, self._serial.comparison.ignored
        for write in writes_between(serial.contents(before), serial.contents(after)):
            record, column, _ = write
            if not (ignored.covers(record) or ignored.covers_column(record, column)):
                yield write


def _place(write: Write, column: str) -> Place:
    return Place(pattern_for(write.record), column)
