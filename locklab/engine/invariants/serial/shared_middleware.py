"""Leave the state of the middleware out of one comparison, although the search has shared it.

`judge` uses this to see whether only that state keeps a schedule from matching a serial run.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, filterfalse, islice
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import is_session, may_be_middleware, throttle_keys
from locklab.engine.invariants.ownership import Location, members_of
from locklab.engine.invariants.serial.comparison.ignored import pattern_for_key
from locklab.engine.invariants.serial.comparison.records import Kind, Record, records_of
from locklab.engine.invariants.serial.net_changes import NON_COUNTER_WRITE
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.invariants.serial.outcome.history import History, is_within
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.contents import differences
from locklab.engine.model.middleware import Middleware, Recording
from locklab.engine.model.response import response_in
from locklab.engine.model.store import Key
from locklab.engine.model.transitions import stored_names
from locklab.engine.search.state_space import STORE_STATE, StateSpace

#: The first schedules reach all of the middleware, and they fit into this many store states.
_EARLY_STATES = 200


class Scope(NamedTuple):
    """The data to leave out.

    Attributes:
        names: keys and rows.
        tables: whole tables, such as "db.sessions".
        shared_tables: the tables of those rows, which also have other data, as `cache` does.
    """

    names: frozenset[str]
    tables: frozenset[str]
    shared_tables: frozenset[str] = frozenset()

    @classmethod
    def of(cls, recordings: Iterable[Recording]) -> Scope:
        found = list(recordings)
        tables = frozenset(each.table for each in found if each.table)
        sessions = tables.intersection(e.table for e in found if e.kind is Middleware.SESSION)
        return cls(frozenset(chain(*(e.written for e in found))), sessions, tables - sessions)

    @classmethod
    def suspected(cls, serial: SerialExecutions) -> Scope:
        """Return all that may belong to a middleware. Unlike call stacks, this costs no run."""
        runs = (run for each in serial.results(serial.worker_names, 0) for run in each.runs)
        steps = [step for run in runs if response_in(run.ended) for step in run.steps]
        names = {
            name
            for step in steps
            for name in stored_names(step)
            if name in step.after
            and any(map(may_be_middleware, records_of(name, step.after[name])))
        }
        commands = (step.command for step in steps if step.command and step.command.statement)
        tables = (Request.of(command).target for command in commands)
        suspects = (each for each in tables if may_be_middleware(Record(Kind.ROW, each, "", ())))
        return cls(frozenset(names), frozenset(suspects))

    @property
    def patterns(self) -> tuple[str, ...]:
        return (*map(pattern_for_key, sorted(self.names)), *sorted(self.tables))

    def left_out_of(self, history: History) -> History:
        """Remove those traces of this data that the `patterns` cannot exclude."""
        tables = {each.partition(".")[2] for each in self.tables | self.shared_tables}
        changes = set()
        for change in history.changes:
            if change.location == NON_COUNTER_WRITE:
                if others := frozenset(filterfalse(self._covers, change.new)):
                    changes.add(change._replace(new=others))
            # A write in a transaction, or one that changed nothing, is known only by its table.
            elif not (change.tables and change.tables <= tables):
                changes.add(change)
        return history._replace(changes=frozenset(changes))

    def _covers(self, location: Location) -> bool:
        return location[0] in self.names or any(is_within(location, each) for each in self.tables)


def worth_leaving_out(space: StateSpace) -> tuple[Middleware, ...]:
    """Name the middleware for the advice after a search. If time ran out, names have to do."""
    survey, nodes = space.store_states.middleware, space.reply_tree.nodes
    if survey.is_applied or not any(each.ended and response_in(each.ended) for each in nodes):
        return ()
    return survey.separation.kinds if survey.separation else tuple(_guess(space))


def _guess(space: StateSpace) -> Iterator[Middleware]:
    stores = space.store_states
    start = stores.contents(space.start[STORE_STATE])
    names = (name for name, key in start.items() if not key.row or "sess" in name.lower())
    if any(is_session(record) for name in names for record in records_of(name, start[name])):
        yield Middleware.SESSION
    states = islice(stores.state_ids, _EARLY_STATES)
    changes = (differences(start, stores.contents(each))[1] for each in states)
    if any(throttle_keys(each) or any(map(_is_window, each.values())) for each in changes):
        yield Middleware.THROTTLE


def _is_window(key: Key) -> bool:
    """After `throttleWithRedis()`, Laravel keeps each count in a hash with these fields."""
    return not key.row and {name for name, _ in members_of(key.value)} == {"start", "end", "count"}
