"""Find out which clock readings of external programs, and which stored times, have an effect.

A framework reads the clock at almost every step, to time its queries and to fill `updated_at`. Each
place for a pause would therefore need its own runs of the program. To find the places that matter,
every recorded run is repeated with the same replies, but with a long pause before each step:

    step  usual run                         with pauses                       conclusion
    1     SELECT ... FROM sessions          SELECT ... FROM sessions
    2     SELECT ... FROM users             returns 401                       a decision
          (the experiment starts again, with pauses only after step 2)
    3     INSERT INTO orders ... '12:00'    INSERT INTO orders ... '13:00'    a stored time
    4     UPDATE sessions ... '12:00'       UPDATE sessions ... '14:00'       a stored time

A *decision* may depend on every earlier reading, and on every table that was read before it. A
stored time matters only in such a table, or in one in which SQL compares times. So the readings at
steps 1, 2 and 4 matter, but neither the one at step 3 nor any date in `orders` does. A table that
stores a duration, and that no worker reads, is a log of measurements. None of its numbers matter.

This assumes that a comparison with a time changes its result at most once as time passes, so that
the longest pause reveals whatever a shorter one could. `coarse_time` makes use of the findings.
"""

from __future__ import annotations

import contextlib
import datetime
import functools
import itertools
import math
import re
from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Command, Ended, Pending, Reply, ServerReply, Waiting
from locklab.engine.model.contents import overlay
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import WORD_WITH_DIGIT
from locklab.engine.model.response import response_in
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.timestamps import (
    DAY_S,
    UNITS,
    YEAR_S,
    StoredDeadlines,
    TimestampMatch,
    as_text,
    find_timestamps,
)
from locklab.engine.runtime.process import Process
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.deadline_discovery import command_text, reads_server_clock
from locklab.engine.search.footprints import Footprints, table_of
from locklab.engine.search.reply_tree import Node, ReplyTree
from locklab.engine.search.state_space import StateSpace

_WEEK_MS = (7 * DAY_S + 3_660) * 1_000  # also changes the hour and the minute
LONGEST_PAUSE_MS = 400 * DAY_S * 1_000
_NEVER_MS = 2 * YEAR_S * 1_000  # a later time is no deadline; see `timestamps.dates`
_CENTURY_MS = 100 * YEAR_S * 1_000
#: Two times that are this close count as the same reading, because many formats omit fractions.
_TOLERANCE_MS = 2_000
#: The Redis commands that store their arguments without interpreting them.
_PLAIN_WRITES = {"SET", "SETEX", "PSETEX", "SETNX", "HSET", "HMSET", "LPUSH", "RPUSH"}
_ABSOLUTE_EXPIRY = re.compile(r" [EP]XAT ", re.IGNORECASE)
#: From the first of these on, an SQL statement may compare the columns and values that it names.
_COMPARISON = re.compile(r"\b(where|on|using|order|group|having|case)\b|[<>]", re.IGNORECASE)
_KEYWORDS = "values", "value", "in", "and", "or", "not", "where"  # which can look like a call
_TRANSACTION_ROLLBACK = "40"  # the SQLSTATE class of deadlocks and serialization failures
_TIME = "\0"  # replaces a timestamp
_NUMBER = re.compile(r"\d+(?:\.\d+)?(?:[eE][-+]?\d+)?")
#: An ORM assigns `updated_at` only if its value changes.
_TIME_ASSIGNMENT = re.compile(rf", *[\w`\".]+ *= *'?{_TIME}'?")


class _Stamp(NamedTuple):
    """A worker's clock reading at this step is written to this table, or to Redis."""

    place: str
    worker: str
    step: int


class TimeUse:
    """What is known about the workers' use of time. `examine` adds to it.

    A *place* is an SQL table, such as "shop.orders", or the whole of any other store.

    Attributes:
        is_known: False once a worker has slept, lost a reply or read a log of measurements, which
            the experiments do not cover.
        deciding: the workers that make a decision which depends on the time.
        expecting: the workers that read a future time. They may act on it only for a while, as
            during a sale, and a long pause would skip that.
    """

    def __init__(self, space: StateSpace) -> None:
        self._space, self._footprints = space, Footprints(space)
        self.is_known = True
        self.deciding: set[str] = set()
        self.expecting: set[str] = set()
        self._decisive_steps = defaultdict[str, set[int]](set)
        self._stamps: set[_Stamp] = set()
        self._compared: set[str] = set()  # the places whose stored times may be compared
        self._noticed: set[str] = set()  # those in which a worker finds a time that it may use
        self._copies: set[tuple[str, str]] = set()  # a time may get from one place to the other
        self._conditions: set[tuple[frozenset[str], str]] = set()
        self._examined: set[object] = set()
        self._timestamps = StoredDeadlines(reads_clock=True)
        self._pause_ms = _WEEK_MS  # outlasts all deadlines
        self._with_times: set[str] = set()  # the places to which a command writes a time
        self._measurements: set[str] = set()  # the places that are logs of measurements
        self._read: set[str] = set()  # the places in which a command may look at any number
        self._first_states = space.store_states.state_ids

    @property
    def timed_steps(self) -> dict[str, set[int]]:
        """The steps at which each worker's clock reading can have an effect."""
        steps = {worker: set(self._decisive_steps[worker]) for worker in self._space.worker_names}
        for place, worker, step in self._stamps:
            if place in self._compared:
                steps[worker].add(step)
        return steps

    @property
    def timed_places(self) -> set[str]:
        """The places in which a stored time can have an effect."""
        return self._compared | self._noticed

    @property
    def stores_compare_times(self) -> bool:
        """Whether the commands alone show that a time that one of them writes is compared."""
        return not self._with_times.isdisjoint(self._compared)

    @functools.cached_property
    def has_deadlines(self) -> bool:
        """Whether time could pass in any store state that was reached before the experiments."""
        return any(self._space.store_states.deadlines[each] for each in self._first_states)

    def place_of(self, name: str) -> str:
        """Return the place of a key or a row."""
        store = name.partition(".")[0]
        is_row = store != "redis" and store in self._space.store_states.stores
        return table_of(name) if is_row else "redis"

    def read_commands(self, trees: Iterable[ReplyTree]) -> list[list[Node]]:
        """Record what the commands in these trees show, and return the runs to `examine`."""
        paths = [node.path() for tree in trees for node in _last_nodes(tree)]
        steps = [node for path in paths for node in path[1:]]
        self.is_known &= all(isinstance(node.reply, bytes | Waiting) for node in steps)
        if not self.is_known:
            return []
        commands = {node.pending for path in paths for node in path}
        self._footprints.written.update(
            *(self._footprints.of[each].writes for each in commands if isinstance(each, Command))
        )
        self._read.update(*(self._places(each) for each in commands if not _only_writes(each)))
        self.is_known &= self._measurements.isdisjoint(self._read)
        for command in commands:  # INSERT ... SELECT
            if isinstance(command, Command) and self._footprints.of[command].writes:
                self._copies.update(itertools.permutations(self._places(command), 2))
        for path in paths:
            if self._record_commands(path):
                self._record_decisions(path, [len(path) - 1])
        time_columns = self._inspect_stores()
        for places, words in self._conditions:  # such as ORDER BY created_at
            if not time_columns.isdisjoint(re.findall(r"\w+", words.lower())):
                self._compared |= places
        return paths

    def examine(self, paths: Iterable[list[Node]]) -> None:
        """Experiment with each of these runs that has received new replies."""
        for path in paths:
            self._examine_run(path, self._pause_ms if self.has_deadlines else LONGEST_PAUSE_MS)
        while (
            sources := {old for old, new in self._copies if new in self._compared} - self._compared
        ):
            self._compared |= sources

    def _inspect_stores(self) -> set[str]:
        """Make the pause outlast all deadlines. Return the columns of written rows with a time."""
        stores, columns = self._space.store_states, set[str]()
        for state_id in stores.state_ids:
            contents = stores.contents(state_id)
            stored = (timestamp.ms for timestamp, _ in self._timestamps.written(contents))
            ends = [stores.now_ms(state_id), *stored, *stores.known_deadlines.explicit]
            for key in overlay(contents).values():
                ends += key.ends_ms
                if row := key.table_row:
                    cells = zip(row.columns, map(as_text, row.values), strict=True)
                    columns.update(name.lower() for name, text in cells if find_timestamps(text))
            self._pause_ms = max(self._pause_ms, (math.ceil(max(ends) / _WEEK_MS) + 1) * _WEEK_MS)
        return columns

    def _examine_run(self, path: list[Node], first_pause_ms: int) -> None:
        answered = [node for node in path if not isinstance(node.pending, Waiting)]
        shape = path[0].worker, *((_shape(node), len(_times_in(node.reply))) for node in answered)
        replies = tuple(_without_times(as_text(node.reply)) for node in answered)
        if (shape, replies) in self._examined:  # only its times and generated IDs differ
            return
        decisions, first = [], 0
        while (index := self._try_pauses(path, first, first_pause_ms)) is not None:
            decisions.append(index)
            first = index + 1
        if shape not in self._examined:
            decisions += self._try_later_times(path)
        if decisions:
            self._record_decisions(path, decisions)
        self._examined |= {shape, (shape, replies)}

    def _record_commands(self, path: list[Node]) -> bool:
        """Record where commands compare times. Return whether a reply may hold a server's time."""
        may_learn_time = False
        for node, following in itertools.pairwise([*path, path[-1]]):
            if not isinstance(command := node.pending, Command):
                continue
            places, text = self._places(command), command_text(command)
            if command.statement and (words := _interpreted_part(command)):
                self._conditions.add((places, words))
            if any(
                0 < match.ms - following.now_ms < _NEVER_MS for match in _times_in(following.reply)
            ):
                self._noticed |= places
                self.expecting.add(node.worker)
            has_server_time = reads_server_clock(command)
            if not (has_server_time or find_timestamps(text)):
                continue
            if command.statement is None or command.statement.access.tables_written:
                self._with_times |= places
            if not _only_stores_time(command) or _may_be_a_tie(command, following):
                self._compared |= places
                may_learn_time |= has_server_time or not places
        return may_learn_time

    def _try_pauses(self, path: list[Node], first: int, first_pause_ms: int) -> int | None:
        """Pause before each step from `first` on. Return the index of a decision, if any."""
        if not any(node.read_clock for node in path[first:]):
            return None
        delays = [
            max(first_pause_ms + (index - first) * _WEEK_MS - node.now_ms, 0) * (index >= first)
            for index, node in enumerate(path)
        ]
        steps = [(node.reply, node.now_ms + ms) for node, ms in zip(path, delays, strict=True)]
        with contextlib.closing(self._repeat(path, steps)) as runs:
            for index, run in enumerate(runs):
                if run is None:
                    return max(index, first)
                usual, delayed = path[index].pending, run.pending_actions[0]
                if _has_duration(delayed, [at_ms for _, at_ms in steps[: index + 1]]):
                    self._measurements |= self._places(delayed) - self._read
                is_same = self._is_same(run, path[index])
                if not (is_same and self._record_stamps(path[: index + 1], delayed, delays)):
                    # The command may contain the time in another form, such as a date alone.
                    self._compared |= self._places(usual) & self._places(delayed)
                    return max(index, first)
        return None

    def _try_later_times(self, path: list[Node]) -> Iterator[int]:
        """Move the stored times in the replies apart, and yield the index of each decision.

        A worker can compare two such times without reading its clock, or copy one to a place
        where it is compared.
        """
        indexes = [
            index
            for index, (previous, node) in enumerate(itertools.pairwise(path), 1)
            if not self._footprints.is_constant_read(previous.pending) and _times_in(node.reply)
        ]
        count = sum(len(_times_in(path[index].reply)) for index in indexes)
        for order in dict.fromkeys([tuple(range(1, count + 1)), tuple(range(count, 0, -1))]):
            steps = [(node.reply, node.now_ms) for node in path]
            days = itertools.chain((7 * weeks for weeks in order), itertools.repeat(0))
            for index in indexes:
                steps[index] = _postponed(path[index].reply, days), path[index].now_ms
                if steps[index][0] == path[index].reply:  # its format cannot be rewritten
                    yield len(path) - 1
            with contextlib.closing(self._repeat(path, steps if order else [])) as runs:
                for index, run in enumerate(runs):
                    if run is None or not self._is_same(run, path[index]):
                        yield index
                        break
                    sent, usual = run.pending_actions[0], path[index].pending
                    if command_text(sent) != command_text(usual):
                        for read in (path[each - 1].pending for each in indexes if each <= index):
                            self._copies.update(
                                itertools.product(self._places(read), self._places(sent))
                            )

    def _is_same(self, run: Process, node: Node) -> bool:
        with_numbers = not self._is_measurement(node.pending)
        return _behaviour(run, with_numbers) == _behaviour(node, with_numbers)

    def _is_measurement(self, action: Pending) -> bool:
        places = self._places(action)
        return bool(places) and places <= self._measurements

    def _repeat(
        self, path: list[Node], steps: Sequence[tuple[Reply, int]]
    ) -> Generator[Process | None, None, None]:
        """Yield a new run after each (reply, time), or None if it cannot take that step."""
        try:
            yield from self._space.reply_tree.run_once(path[0].worker, steps)
        except OutOfTime:
            raise
        except LabkitError:  # for example, a timer has fired
            yield None

    def _record_stamps(self, path: list[Node], delayed: Pending, delays: Sequence[int]) -> bool:
        """Find the reading behind each time that has changed in a command. False if one fails."""
        if not isinstance(delayed, Command) or self._is_measurement(delayed):
            return True
        usual = {match.ms for match in find_timestamps(command_text(path[-1].pending))}
        places = self._places(delayed)
        for ms in {match.ms for match in find_timestamps(command_text(delayed))} - usual:
            sources = [
                node
                for node, delay_ms in zip(path, delays, strict=False)
                if any(abs(ms - delay_ms - old) < _TOLERANCE_MS for old in (*usual, node.now_ms))
            ]
            if not sources:
                return False
            self._stamps.update(_Stamp(each, path[0].worker, sources[-1].step) for each in places)
        return True

    def _record_decisions(self, path: list[Node], decisions: list[int]) -> None:
        """Mark the readings and the places on which the decisions at these indexes may depend."""
        self.deciding.add(path[0].worker)
        steps, before = self._decisive_steps[path[0].worker], path[: max(decisions) + 1]
        steps.update(path[index].step for index in decisions)
        for readings in self._equivalent_readings(before):
            steps.update(node.step for node in readings[:1] + readings[-1:])
        for index, (node, following) in enumerate(itertools.pairwise(path)):
            if _times_in(following.reply):
                found = self._compared if index < max(decisions) else self._noticed
                found |= self._places(node.pending)

    def _equivalent_readings(self, path: list[Node]) -> Iterator[list[Node]]:
        """Group the readings that only reads of data that no worker writes lie between.

        Other workers cannot tell where among these reads a pause is. For the worker itself, a
        pause before the first or the last reading, or at a decision, gives each comparison both
        of its results.
        """
        readings: list[Node] = []
        for previous, node in itertools.pairwise(path):
            if not self._footprints.is_constant_read(previous.pending):
                yield readings
                readings = []
            readings += [node] * node.read_clock
        yield readings

    def _places(self, action: Pending) -> frozenset[str]:
        command = action.command if isinstance(action, Waiting) else action
        if not isinstance(command, Command):
            return frozenset()
        if command.statement is None:
            return frozenset({command.store})
        tables, known = command.statement.access.tables, self._space.store_states.table_names
        is_understood = tables <= known and not command.statement.access.problem  # not a view
        names = tables if is_understood else known
        return frozenset(table_of(f"{command.store}.{name}") for name in names)


def _last_nodes(tree: ReplyTree) -> list[Node]:
    """Return the last node of each recorded run."""
    nodes = dict.fromkeys(tree.nodes)
    parents = {node.parent for node in nodes}
    return [node for node in nodes if node.parent and node not in parents]


def _behaviour(run: Node | Process, with_numbers: bool = True) -> str:
    """Describe a worker's events and next action, apart from the times in them."""
    pending = run.pending_actions[0]
    text = command_text(pending) or str(pending)
    if not with_numbers:
        text = _NUMBER.sub("0", text)
    if isinstance(pending, Ended):
        response = response_in(pending)
        text = f"{response.status_and_target} {response.content}" if response else text
        text = "\n".join([text, *pending.printed])
    text += "".join(f"\n{event.name} {event.details}" for event in run.events)
    return _TIME_ASSIGNMENT.sub("", _without_times(text))


def _shape(run: Node | Process) -> str:
    return WORD_WITH_DIGIT.sub("0", _behaviour(run))


def _without_times(text: str) -> str:
    for match in reversed(find_timestamps(text)):
        text = text[: match.start] + _TIME + text[match.end :]
    return text


def _has_duration(action: Pending, times_ms: Sequence[int]) -> bool:
    """Whether a command contains the length of a pause between two of these times, in any unit."""
    lengths_ms = {later - earlier for earlier, later in itertools.combinations(times_ms, 2)}
    numbers = map(float, _NUMBER.findall(command_text(action)))
    return any(
        length_ms >= _WEEK_MS and abs(number * 1_000 / unit - length_ms) < _TOLERANCE_MS
        for number, unit, length_ms in itertools.product(numbers, UNITS, lengths_ms)
    )


def _times_in(reply: Reply) -> list[TimestampMatch]:
    """Find the times in a reply, except for dates such as 9999-12-31 that stand for "never"."""
    found = find_timestamps(as_text(reply)) if isinstance(reply, bytes) else []
    return [match for match in found if match.ms < _CENTURY_MS]


def _postponed(reply: Reply, days: Iterator[int]) -> bytes:
    """Move each time in a reply by the next number of days. Its length stays the same."""

    def postpone(value: bytes) -> bytes:
        text = as_text(value)
        for match in _times_in(value):
            old = text[match.start : match.start + 10]  # the date, or the whole seconds
            if old.isdigit():
                new = str(int(old) + next(days) * DAY_S)
            else:
                new = str(datetime.date.fromisoformat(old) + datetime.timedelta(next(days)))
            text = text[: match.start] + new + text[match.start + 10 :]
        return text.encode("latin-1")

    assert isinstance(reply, bytes)
    return reply.map_text(postpone) if isinstance(reply, ServerReply) else postpone(reply)


def _interpreted_part(command: Command) -> str:
    """Return the part of an SQL statement in which it may do more with a value than copy it."""
    assert command.statement is not None
    text, statement = command_text(command), command.statement
    functions = statement.functions - {*statement.clock_calls.values(), *_KEYWORDS}
    if functions or statement.access.compound:
        return text
    match = _COMPARISON.search(text)
    return "" if match is None else text[match.start() :] if match[1] else text


def _only_writes(action: Pending) -> bool:
    """Whether this is an SQL write that compares stored values for equality at most."""
    is_write = isinstance(action, Command) and action.name in ("INSERT", "UPDATE")
    return is_write and not re.search("[<>]|SELECT|RETURNING", command_text(action).upper())


def _only_stores_time(command: Command) -> bool:
    """Whether a command with a time, or with a call of the server's clock, just writes it."""
    if command.statement is None:
        key = as_text(command.argvs[0][1:2])
        is_plain = command.store == "redis" and command.name in _PLAIN_WRITES
        return is_plain and not (find_timestamps(key) or _ABSOLUTE_EXPIRY.search(str(command)))
    part = _interpreted_part(command)
    clocks = set(command.statement.clock_calls.values()) & set(re.findall(r"\w+", part.lower()))
    return command.name in ("INSERT", "UPDATE") and not (clocks or find_timestamps(part))


def _may_be_a_tie(command: Command, following: Node) -> bool:
    """Whether a write failed or changed nothing, possibly because that time is already stored."""
    reply = following.reply
    if command.statement is None or not isinstance(reply, bytes):
        return False
    if reply.startswith(b"-"):
        # If a tie causes a deadlock, then it also causes a duplicate key in a serial order.
        return not SqlError.from_reply(reply).sqlstate.startswith(_TRANSACTION_ROLLBACK)
    matched_a_row = command.name == "INSERT" or getattr(reply, "wrote", False)
    return reply.startswith(b":0") and matched_a_row
