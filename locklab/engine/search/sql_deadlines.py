"""Find the times at which a Python worker's SQL behaves differently, so that a pause reaches them.

The server computes the cutoff in `created_at < NOW() - INTERVAL 15 MINUTE`, so no command shows it.
Two experiments find such times, on the data after each step of each worker's solo run:

1. A statement that compares the server's clock is tried at many later times. Each change in its
   reply or in the rows that it leaves is a deadline. The times include every stored time plus or
   minus the statement's own intervals, so "three days before the renewal" is found too.
2. A worker is run after 400 days, and some whole days before or after each stored time. If it acts
   as it does at no known deadline, it compares times in Python, or passes them as parameters.

If a statement compares the clock, day 400 is a deadline too. It stands for the changes that happen
only in data that no solo run leaves.

Known gap: a period that begins and ends between two of the times tried is missed, such as
`HOUR(NOW()) = 4`. A pass warns of a statement that never matched a row, but not of an `if` in
Python that was never true. It lists other times under "Not tried".
"""

import bisect
import functools
import itertools
from collections.abc import Hashable, Iterable, Iterator, Sequence

from locklab.engine.model import shapes
from locklab.engine.model.commands import Command, ServerReply
from locklab.engine.model.contents import overlay
from locklab.engine.model.start_time import is_usable_start, later_starts
from locklab.engine.model.store import Contents
from locklab.engine.model.timestamps import DAY_S, StoredDeadlines, dates, start_s
from locklab.engine.search.conduct import Conduct
from locklab.engine.search.solo import Sleep, run_alone, until_error
from locklab.engine.search.state_space import STORE_STATE, StateSpace
from locklab.sql.intervals import intervals_s
from locklab.sql.value_use import interpreted_part

#: The extra 61 minutes also change the hour and the minute.
_LONG_DELAYS_MS = [(days * DAY_S + 3_660) * 1_000 for days in (31, 93, 400)]
_DAYS_MS = [days * DAY_S * 1_000 for days in (1, 2, 3, 4, 5, 6, 7, 10, 14, 30)]
_CHANGES_MAX = 4  # for one statement on one state of the data
_PAST_TIMES_MAX = 3
_STEPS_MAX = 100


def compares_clock(command: Command) -> bool:
    """Whether an SQL statement does more with the server's clock than store or return it."""
    statement = command.statement
    return bool(statement and statement.clock_calls and interpreted_part(statement).has_clock)


def has_matched(reply: bytes) -> bool:
    """Whether a statement found a row. MySQL does not count one that it left unchanged."""
    is_empty = reply.startswith((b"-", b":0\r\n", b"*0\r\n"))
    return not is_empty or (isinstance(reply, ServerReply) and reply.wrote)


def last_deadlines() -> set[int]:
    """Return day 400, unless that is too close to 2038, where MySQL's TIMESTAMP ends."""
    return set(_usable_after(0, _LONG_DELAYS_MS[-1:]))


class SqlDeadlines:
    """The experiments for one state space.

    Args:
        workers: the names of the Python workers.
        states: the initial store state, and those after each step of each solo run.
        ages_ms: common timeouts, in ascending order.
    """

    def __init__(
        self,
        space: StateSpace,
        workers: Sequence[str],
        states: Sequence[int],
        ages_ms: Sequence[int],
    ) -> None:
        self._space, self._stores, self._workers = space, space.store_states, workers
        self._delays_ms = [*ages_ms, *_LONG_DELAYS_MS]
        # While a transaction is open, a statement might have to wait.
        self._states = [state for state in states if not self._stores.has_sql_session(state)]
        self._run = functools.cache(self._run_alone)
        self._tried_anchors = {worker: set[int]() for worker in workers}

    def find(self, known: StoredDeadlines) -> set[int]:
        """Return the deadlines to add to those that are `known`."""
        comparisons = self._comparisons()
        found = {ms for command in comparisons for ms in self._statement_changes(command)}
        for worker, state in itertools.product(self._workers, self._states):
            found.update(self._worker_changes(worker, state, known.with_times(found)))
        return found | last_deadlines() if comparisons else found

    def _comparisons(self) -> list[Command]:
        """A worker may compare times only if it comes second, so each runs on every state."""
        stores, distinct = self._stores, {}
        for worker, state in itertools.product(self._workers, self._states):
            for command in self._run(worker, state, stores.now_ms(state))[0]:
                if command.statement and stores.reads_sql_clock(command):
                    uses_view = not command.statement.access.tables <= stores.table_names
                    if uses_view or compares_clock(command):
                        distinct[command.store, command.argvs] = command
        return list(distinct.values())

    def _statement_changes(self, command: Command) -> Iterator[int]:
        stores = self._stores
        distinct = {
            (stores.now_ms(state), stores.snapshot_of(state, command.store).fingerprint): state
            for state in reversed(self._states)
        }
        lengths_ms = [1_000 * length for length in intervals_s(shapes.command_text(command))]
        offsets_ms = [0, *lengths_ms, *(-length for length in lengths_ms)]
        for state in distinct.values():
            now_ms = stores.now_ms(state)
            near = map(sum, itertools.product(_anchors(stores.contents(state)), offsets_ms))
            delayed = (now_ms + delay for delay in self._delays_ms)
            times = [now_ms, *_usable_after(now_ms, {*near, *delayed})]
            effects = [stores.try_at(state, command, ms) for ms in times]
            replies = [_matches(effect.reply) for effect in effects]
            row_counts = [reply.partition(b"\r\n")[0] for reply in replies]
            data = [_timeless_rows(stores.contents(effect.store_state)) for effect in effects]
            for values in (replies, row_counts, data):
                # Whatever changes more often is computed from the time, such as an age.
                if len(changes := _changes(times, values)) <= _CHANGES_MAX:
                    yield from changes

    def _worker_changes(self, worker: str, state: int, known: StoredDeadlines) -> Iterator[int]:
        """Yield times at which a worker acts as it does at none of the known deadlines."""

        def behavior(at_ms: int) -> Conduct:
            return self._run(worker, state, at_ms)[1]

        stops = list(itertools.islice(self._stops(state, known), _STEPS_MAX))
        delayed = _usable_after(stops[-1], (stops[0] + delay for delay in self._delays_ms))
        if delayed and behavior(delayed[-1]) != (last := behavior(stops[-1])):
            stops.append(
                delayed[bisect.bisect(delayed, False, key=lambda ms: behavior(ms) != last)]
            )
            yield stops[-1]
        # A period can also end again. Trying each day is slow, so do it once for each stored time.
        anchors = _anchors(self._stores.contents(state)) - self._tried_anchors[worker]
        self._tried_anchors[worker] |= anchors
        days = (ms + (-day if ms > stops[0] + 1_000 else day) for ms in anchors for day in _DAYS_MS)
        for at_ms in _usable_after(stops[0], days):
            if all(behavior(at_ms) != behavior(stop) for stop in stops):
                stops.append(at_ms)
                yield at_ms

    def _stops(self, state: int, known: StoredDeadlines) -> Iterator[int]:
        """Yield the time of a state, and each deadline after it if no worker takes a step."""
        yield self._stores.now_ms(state)
        while (next_ms := self._stores.next_deadline(state, known)) is not None:
            state = self._stores.advance_time(state, next_ms).store_state
            yield next_ms

    def _run_alone(self, worker: str, state: int, at_ms: int) -> tuple[list[Command], Conduct]:
        """Return the commands of a worker that starts then, and its conduct."""
        stores, commands, outlines, last = self._stores, [], [], None
        with until_error():
            if at_ms > stores.now_ms(state):
                state = stores.advance_time(state, at_ms).store_state
            for step in run_alone(
                self._space, worker, state, limit=_STEPS_MAX, sleep=Sleep.UNTIL_EXPIRY
            ):
                last = step.node
                if command := step.command:
                    reply = stores.request(step.before[STORE_STATE], command).reply
                    matched = has_matched(reply if isinstance(reply, bytes) else b"")
                    commands.append(command)
                    outlines.append((shapes.outline(command), matched))
        return commands, Conduct.until(last, outlines, mask=shapes.without_numbers_or_dates)


def _usable_after(now_ms: int, times_ms: Iterable[int]) -> list[int]:
    """Sort the later times, without distant ones near 2038, where MySQL's TIMESTAMP ends."""
    return sorted(
        ms
        for ms in set(times_ms)
        if ms > now_ms and (ms <= _DAYS_MS[-1] or is_usable_start(start_s() + ms // 1_000))
    )


def _matches(reply: object) -> bytes:
    """A write that matches one row counts as 1, whether or not it stores a new time there."""
    if not isinstance(reply, bytes):
        return b""
    return b":1\r\n" if reply.startswith(b":0") and has_matched(reply) else reply[:]


def _changes(times: Sequence[int], values: Sequence[object]) -> list[int]:
    pairs = zip(times[1:], itertools.pairwise(values), strict=True)
    return [ms for ms, (old, new) in pairs if old != new]


def _anchors(contents: Contents) -> set[int]:
    """Return the second after a few future times in the data, and after the latest past ones."""
    stored = {date.ms for key in overlay(contents).values() for date in dates(key.text)}
    past = sorted(ms for ms in stored if ms <= 0)[-_PAST_TIMES_MAX:]
    future = ((seconds - start_s()) * 1_000 for seconds in later_starts(contents))
    return {*future, *(ms + 1_000 for ms in past)}


def _timeless_rows(contents: Contents) -> Hashable:
    return shapes.timeless_data({name: key for name, key in overlay(contents).items() if key.row})
