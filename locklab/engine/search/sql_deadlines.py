"""Find the times at which a Python worker's SQL behaves differently, so that a pause reaches them.

The server computes the cutoff in `created_at < NOW() - INTERVAL 15 MINUTE`, so no command shows it.
Two experiments find such times, on the data after each step of each worker's solo run:

1. A statement that compares the server's clock is tried at many later times. Each change in its
   reply is a deadline. The times include every stored time plus or minus the statement's own
   intervals, so a short period such as "three days before the renewal" is found too.
2. A worker that reads any clock is run after the last known deadline, and again after 400 days. If
   it acts differently, it compares times in Python, or passes them as parameters.

If a statement compares the clock, day 400 is a deadline too. It stands for the changes that happen
only in data that no solo run leaves.

Known gap: a period that begins and ends between two of the times tried is missed, such as
`HOUR(NOW()) = 4`. A pass warns of a statement that never matched a row, but not of an `if` in
Python that was never true. It lists other times under "Not tried".
"""

from __future__ import annotations

import bisect
import functools
import itertools
from collections.abc import Hashable, Iterator, Sequence

from locklab.engine.model import shapes
from locklab.engine.model.commands import Command, ServerReply
from locklab.engine.model.contents import overlay
from locklab.engine.model.start_time import is_usable_start, later_starts
from locklab.engine.model.store import Contents
from locklab.engine.model.timestamps import DAY_S, StoredDeadlines, dates, start_s
from locklab.engine.search.solo import Sleep, run_alone, until_error
from locklab.engine.search.state_space import STORE_STATE, StateSpace
from locklab.sql.intervals import intervals_s
from locklab.sql.value_use import interpreted_part

#: The extra 61 minutes also change the hour and the minute.
_LONG_DELAYS_MS = [(days * DAY_S + 3_660) * 1_000 for days in (31, 93, 400)]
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
    return set(filter(_is_usable, _LONG_DELAYS_MS[-1:]))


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

    def find(self, known: StoredDeadlines) -> set[int]:
        """Return the deadlines to add to those that are `known`."""
        comparisons = self._comparisons()
        found = {ms for command in comparisons for ms in self._reply_changes(command)}
        known = known.with_times(found)
        for worker, state in itertools.product(self._workers, self._states):
            if (change_ms := self._later_change(worker, state, known)) is not None:
                found.add(change_ms)
                known = known.with_times({change_ms})
        return found | last_deadlines() if comparisons else found

    def _comparisons(self) -> list[Command]:
        """A worker may compare times only if it comes second, so each runs on every state."""
        stores, distinct = self._stores, {}
        for worker, state in itertools.product(self._workers, self._states):
            for command, _ in self._run(worker, state, stores.now_ms(state))[0]:
                if command.statement and stores.reads_sql_clock(command):
                    uses_view = not command.statement.access.tables <= stores.table_names
                    if uses_view or compares_clock(command):
                        distinct[command.store, command.argvs] = command
        return list(distinct.values())

    def _reply_changes(self, command: Command) -> Iterator[int]:
        stores = self._stores
        distinct = {
            (stores.now_ms(state), stores.snapshot_of(state, command.store).fingerprint): state
            for state in reversed(self._states)
        }
        for state in distinct.values():
            times = self._times_to_try(command, state)
            replies = [_matches(stores.try_at(state, command, ms).reply) for ms in times]
            changes = _changes(times, replies)
            if len(changes) > _CHANGES_MAX:  # The rows contain the time, so only count them.
                changes = _changes(times, [reply.partition(b"\r\n")[0] for reply in replies])
            yield from changes[:_CHANGES_MAX]

    def _times_to_try(self, command: Command, state: int) -> list[int]:
        now_ms, lengths_s = self._stores.now_ms(state), intervals_s(shapes.command_text(command))
        offsets_ms = {0, *(sign * 1_000 * length for length in lengths_s for sign in (1, -1))}
        anchors = _just_after_stored_times(self._stores.contents(state))
        times = {now_ms + delay for delay in self._delays_ms}
        times.update(map(sum, itertools.product(anchors, offsets_ms)))
        return [now_ms, *sorted(ms for ms in times if ms > now_ms and _is_usable(ms))]

    def _later_change(self, worker: str, state: int, known: StoredDeadlines) -> int | None:
        """Return when a worker starts to act differently, after every known deadline."""
        stores, last = self._stores, state
        for _ in range(_STEPS_MAX):
            if (next_ms := stores.next_deadline(last, known)) is None:
                break
            last = stores.advance_time(last, next_ms).store_state
        last_ms = stores.now_ms(last)
        delayed = (stores.now_ms(state) + delay for delay in self._delays_ms)
        times = [ms for ms in delayed if ms > last_ms and _is_usable(ms)]

        def behavior(at_ms: int) -> Hashable:
            replies, ending = self._run(worker, state, at_ms)
            return ending, *((shapes.outline(sent), has_matched(reply)) for sent, reply in replies)

        def has_changed(at_ms: int) -> bool:
            return behavior(at_ms) != behavior(last_ms)

        if not (times and has_changed(times[-1])):
            return None
        return times[bisect.bisect_left(times, True, key=has_changed)]

    def _run_alone(
        self, worker: str, state: int, at_ms: int
    ) -> tuple[list[tuple[Command, bytes]], str]:
        """Return each command of a worker that starts then with its reply, and how it ends."""
        stores, replies, ending = self._stores, [], ""
        with until_error():
            if at_ms > stores.now_ms(state):
                state = stores.advance_time(state, at_ms).store_state
            for step in run_alone(
                self._space, worker, state, limit=_STEPS_MAX, sleep=Sleep.UNTIL_EXPIRY
            ):
                ending = shapes.without_numbers(str(step.ended))
                if command := step.command:
                    reply = stores.request(step.before[STORE_STATE], command).reply
                    replies.append((command, reply if isinstance(reply, bytes) else b""))
        return replies, ending


def _is_usable(at_ms: int) -> bool:
    return is_usable_start(start_s() + at_ms // 1_000)


def _matches(reply: object) -> bytes:
    """A write that matches one row counts as 1, whether or not it stores a new time there."""
    if not isinstance(reply, bytes):
        return b""
    return b":1\r\n" if reply.startswith(b":0") and has_matched(reply) else reply[:]


def _changes(times: Sequence[int], values: Sequence[bytes]) -> list[int]:
    pairs = zip(times[1:], itertools.pairwise(values), strict=True)
    return [ms for ms, (old, new) in pairs if old != new]


def _just_after_stored_times(contents: Contents) -> set[int]:
    """Return the second after a few future times in the data, and after the latest past ones."""
    stored = {date.ms for key in overlay(contents).values() for date in dates(key.text)}
    past = sorted(ms for ms in stored if ms <= 0)[-_PAST_TIMES_MAX:]
    future = ((seconds - start_s()) * 1_000 for seconds in later_starts(contents))
    return {*future, *(ms + 1_000 for ms in past)}
