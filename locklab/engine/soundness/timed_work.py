"""Find the writes of external programs that no schedule made, because their time never came.

The clock stops only at known deadlines, so a search can pass without ever running the code that
matters. Suppose that a token expires in an hour, and is replaced during its last five minutes:

    time      the worker, running alone           reached by the search
    0 s       INSERT INTO notes                   yes
    3599 s    UPDATE devices, INSERT INTO notes   no
    3601 s    returns 401                         yes

Each worker is therefore run alone around a few of the times in the initial data, and much later.
If it makes a write that it made in no schedule, `stages` adds that time as a deadline and searches
again. Whatever is still not reached becomes a warning, because correct code has idle guards too.

Names play no part, because `repair_jobs` may be business data. A request's user stays logged in.

Known gap: work that is due only in a period that is never tried is missed, such as a reminder three
to two days before an expiry. So is work on a row that another worker has yet to write, if that row
must be over a week old. There is a warning if an SQL statement tests whether the work is due, but
not if an `if` in the program does.
"""

import bisect
from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.invariants.vacuity import Evidence, commands_in
from locklab.engine.model import shapes
from locklab.engine.model.commands import Command
from locklab.engine.model.shapes import command_text
from locklab.engine.model.start_time import format_start, has_date, is_usable_start, later_starts
from locklab.engine.model.timestamps import DAY_S, as_text, start_s
from locklab.engine.search.deadline_discovery import reads_server_clock
from locklab.engine.search.state_space import StateSpace
from locklab.engine.soundness.other_times import RunAt, virtual_ms

_DAY_MS = DAY_S * 1_000
_LONGEST_AGE_DAYS = 400


class TimedWrite(NamedTuple):
    """A write that a worker makes if it starts at `at_ms`. `target` names the table or key."""

    worker: str
    at_ms: int
    command: Command
    target: str

    @property
    def warning(self) -> str:
        time = format_start(start_s() + self.at_ms // 1_000)
        return (
            f"At {time}, worker {self.worker} makes a write to {self.target} that no schedule "
            "reached. To check it, make that work due in the initial data."
        )


class TimedWork:
    """What the passing searches have reached. Use it while `space` is open."""

    def __init__(self, space: StateSpace) -> None:
        self._space, self._serial = space, SerialExecutions(space)
        self._sent: dict[Hashable, tuple[str, Command]] = {}
        self._reached: set[Hashable] = set()

    def record(self, evidence: Evidence) -> None:
        """Add the commands of a search."""
        for (worker, command), took_effect in evidence.commands.items():
            shape = _shape(worker, command)
            self._sent.setdefault(shape, (worker, command))
            if took_effect:
                self._reached.add(shape)

    def unreached(self) -> list[TimedWrite]:
        """Return each write that no schedule made, with the first time that leads to it."""
        found = []
        for worker in self._space.worker_names:
            known = set(self._reached)
            for at_ms in self._times_to_try(worker, known):
                writes = self._new_writes(worker, at_ms, known)
                known.update(_shape(worker, write.command) for write in writes)
                found += writes
        return found

    def warnings(self) -> list[str]:
        """Describe the unreached writes, and the conditions on other tables that never held."""
        distinct = {each.target: each for each in reversed(self.unreached())}
        return [write.warning for write in distinct.values()] + [
            f"A {guard} compares times, and matched no row in any schedule. To check what happens "
            "when it does, add a matching row to the initial data."
            for guard in sorted(set(self._idle_guards(distinct)))
        ]

    def _idle_guards(self, reported: Iterable[str]) -> Iterator[str]:
        for shape, (_, command) in self._sent.items():
            if shape not in self._reached and command.statement and shapes.compares_times(command):
                access = command.statement.access
                if access.tables.isdisjoint(reported):
                    yield f"{'write to' if access.tables_written else 'query on'} {access.target}"

    def _times_to_try(self, worker: str, known: set[Hashable]) -> Iterator[int]:
        serial = self._serial
        run = RunAt(serial, worker, 0)
        if any(command.name in ("TTL", "PTTL") for command in run.commands):
            expiry_ms = self._space.store_states.next_expiry(serial.start) or 0
            if expiry_ms > 1_001:
                yield expiry_ms - 1_001
        if not self._may_compare_times(worker, run):
            return
        for start in later_starts(serial.contents(serial.start)):
            after_ms = virtual_ms(start)
            yield from (ms for ms in (after_ms - 2_000, after_ms) if ms > 0)
        yield from self._days_to_try(worker, known)

    def _days_to_try(self, worker: str, known: set[Hashable]) -> Iterator[int]:
        """Yield the time of each first day with a write that is not known."""

        def has_new_work(days: int) -> bool:
            return bool(self._new_writes(worker, days * _DAY_MS, known))

        if not is_usable_start(start_s() + _LONGEST_AGE_DAYS * DAY_S):
            return
        # The caller adds to `known`, so a session's expiry cannot hide a purge after 30 days.
        days = 0
        while days < _LONGEST_AGE_DAYS and has_new_work(_LONGEST_AGE_DAYS):
            days += 1
            if not has_new_work(days):  # Most things expire within a day, which saves the search.
                days = bisect.bisect_left(range(_LONGEST_AGE_DAYS), True, lo=days, key=has_new_work)
            yield days * _DAY_MS

    def _may_compare_times(self, worker: str, run: RunAt) -> bool:
        """Whether a run reads a clock, and does more with times than store them."""
        nodes, commands = self._space.reply_tree.nodes, run.commands
        if not (
            any(node.read_clock for node in nodes if node.worker == worker)
            or any(map(reads_server_clock, commands))
        ):
            return False
        return any(has_date(as_text(step.reply)) for step in run.steps) or any(
            _has_time(command) and command.name not in ("INSERT", "SET") for command in commands
        )

    def _new_writes(self, worker: str, at_ms: int, known: set[Hashable]) -> list[TimedWrite]:
        """Run a worker alone, and return its writes whose shape is not known."""
        run = RunAt(self._serial, worker, at_ms)
        changed = set(map(_target, run.work()))
        found = []
        for step in run.steps:
            for _, command, took_effect in commands_in(step):
                if command.statement:  # its changes may appear only at the commit
                    targets = changed & command.statement.access.tables_written
                elif command.effect:
                    targets = {command.store}
                else:
                    targets = changed & set(map(_target, writes_between(step.before, step.after)))
                if took_effect and targets and _shape(worker, command) not in known:
                    found.append(TimedWrite(worker, at_ms, command, min(targets)))
        return found


def _target(write: Write) -> str:
    table = write.record.table.partition(".")[2].lower()
    return table or shapes.without_numbers(write.record.location[0], "*")


def _shape(worker: str, command: Command) -> Hashable:
    return worker, shapes.access(command)


def _has_time(command: Command) -> bool:
    return reads_server_clock(command) or has_date(command_text(command))
