"""Find the database locks that a trace gives evidence for, and the waits for them.

Inside a transaction, PostgreSQL and MySQL keep a row locked from an UPDATE, a DELETE or a SELECT
FOR UPDATE until the transaction ends. A wait is evidence too, because the server names the holder.
Shared locks, gap locks and locks taken after a savepoint are drawn only once a worker waits for
them. timeline.js has a port of `RowLocks`.
"""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from locklab.drawing.assignments import connection_of
from locklab.drawing.statements import (
    access_of,
    completed_commands,
    returned_row_names,
    selected_row,
    wrote_rows,
)
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition

_ADVISORY_LOCK = re.compile(r"SELECT pg_advisory_xact_lock\((-?\d+)\)", re.IGNORECASE)
#: The stores' descriptions of a wait, such as "A unlocks customers 1".
_WAIT = re.compile(r"([A-Z]) (?:unlocks|releases the|ends its transaction, which has) (.+)")
_MYSQL_DEADLOCK = re.compile(r"\b1213\b")
_CONTROL_ACTIONS = {
    **dict.fromkeys(("BEGIN", "START"), "begin"),
    **dict.fromkeys(("COMMIT", "END", "ROLLBACK", "ABORT"), "end"),
    "SAVEPOINT": "savepoint",
}


class LockEvent(NamedTuple):
    """Something that a connection does to its locks.

    Attributes:
        action: "begin", "savepoint", "end", "abort" (an error that ends the transaction unless it
            has a savepoint), "lock", "insert", "wait" or "resume".
        holder: the worker that a "wait" waits for.
    """

    worker: str
    connection: str
    action: str
    key: str = ""
    holder: str = ""


class Interval(NamedTuple):
    """The steps in which a worker holds or awaits a lock. `end` is None if it still does."""

    key: str
    worker: str
    start: int
    end: int | None = None


def lock_events(transition: Transition) -> Iterator[LockEvent]:
    """Yield the events of the step's own statement, and then of those that it unblocks."""
    command = transition.command
    if command and command.statement and (wait := _WAIT.fullmatch(transition.blocked_until)):
        holder, key = wait[1], _awaited_key(command, wait[2])
        yield LockEvent(command.session[:1], connection_of(command), "wait", key, holder)
    for turn in transition.turns:
        if turn.unblocked:
            yield LockEvent(turn.worker, connection_of(turn.unblocked.command), "resume")
    for command, reply in completed_commands(transition):
        if command.statement and command.statement.dialect.name != "sqlite":
            for action, key in _actions(command, reply, transition):
                yield LockEvent(command.session[:1], connection_of(command), action, key)


def _actions(command: Command, reply: bytes, transition: Transition) -> list[tuple[str, str]]:
    """Return the action and the key of each event of a completed statement."""
    statement, text = command.statement, resp.show(reply)
    assert statement is not None
    if text.startswith("(error)"):
        if statement.dialect.name == "postgres":
            return [("end" if statement.verb == "COMMIT" else "abort", "")]
        # After any error but a deadlock, MySQL keeps the transaction and its locks.
        return [("end", "")] if _MYSQL_DEADLOCK.search(text) else []
    if statement.verb in _CONTROL_ACTIONS:
        is_partial_rollback = statement.contains("to")
        return [] if is_partial_rollback else [(_CONTROL_ACTIONS[statement.verb], "")]
    if access_of(command).operation == "INSERT":
        return [("insert", _new_row(command))] if wrote_rows(reply) else []
    return [("lock", key) for key in _locked_keys(command, reply, transition.before) if key]


def _locked_keys(command: Command, reply: bytes, contents: Contents) -> list[str]:
    access = access_of(command)
    if advisory := _ADVISORY_LOCK.fullmatch(str(command)):
        return [f"{command.store}.advisory lock {advisory[1]}"]
    if access.operation in ("UPDATE", "DELETE") and wrote_rows(reply):
        return [selected_row(command, contents)]
    if any(lock.exclusive and not lock.in_subquery for lock in access.locks):
        return returned_row_names(command, reply, contents)
    return []


def _awaited_key(command: Command, awaited: str) -> str:
    """Name a lock's lane. An INSERT may wait for a duplicate key, a gap or a parent row."""
    access = access_of(command)
    if awaited == "written the same key":
        return _new_row(command)
    if access.operation == "INSERT" and awaited.startswith(f"{access.target} "):
        return _new_row(command)
    return f"{command.store}.{awaited}"


def _new_row(command: Command) -> str:
    return f"{command.store}.{access_of(command).target} (same key)"


class RowLocks:
    """Follows the lock events of a trace.

    Args:
        steps: for each step, its events and the workers that ended, which closes their connections.

    Attributes:
        held, waits: the intervals in which locks are held and awaited.
    """

    def __init__(self, steps: Iterable[tuple[Iterable[LockEvent], Iterable[str]]]) -> None:
        self.held: list[Interval] = []
        self.waits: list[Interval] = []
        self._transactions: dict[str, str] = {}  # connection -> "begin" or "savepoint"
        self._holders: dict[str, tuple[str, int]] = {}  # key -> connection, index in `held`
        self._inserts: dict[tuple[str, str], int] = {}  # (worker, key) -> the latest step
        self._connections: dict[str, str] = {}  # worker -> the connection of its transaction
        for at, (events, ended) in enumerate(steps, 1):
            for event in events:
                self._follow(event, at)
            for worker in ended:
                self._end(worker, self._connections.get(worker, ""), at)
                self._resume(worker, at)

    def _follow(self, event: LockEvent, at: int) -> None:
        worker, connection, action, key, holder = event
        state = self._transactions.get(connection)
        if action == "begin" or (action == "savepoint" and state):
            self._transactions[connection], self._connections[worker] = action, connection
        elif action == "end" or (action == "abort" and state == "begin"):
            self._end(worker, connection, at)
        elif action == "lock" and state == "begin":
            self._hold(key, worker, connection, at)
        elif action == "insert" and state == "begin":
            self._inserts[worker, key] = at
        elif action == "resume":
            self._resume(worker, at)
        elif action == "wait":
            self.waits.append(Interval(key, worker, at))
            blocker = self._connections.get(holder, "")
            if key not in self._holders and self._transactions.get(blocker):
                self._hold(key, holder, blocker, self._inserts.get((holder, key), at))

    def _hold(self, key: str, worker: str, connection: str, at: int) -> None:
        if key in self._holders:
            if self._holders[key][0] == connection:
                return
            self._release(key, at)  # for example, the server has closed an idle connection
        self._holders[key] = connection, len(self.held)
        self.held.append(Interval(key, worker, at))

    def _release(self, key: str, at: int) -> None:
        _, index = self._holders.pop(key)
        self.held[index] = self.held[index]._replace(end=at)

    def _end(self, worker: str, connection: str, at: int) -> None:
        self._transactions.pop(connection, None)
        self._inserts = {name: step for name, step in self._inserts.items() if name[0] != worker}
        for key in [key for key, holder in self._holders.items() if holder[0] == connection]:
            self._release(key, at)

    def _resume(self, worker: str, at: int) -> None:
        for index, wait in enumerate(self.waits):
            if wait.worker == worker and wait.end is None:
                self.waits[index] = wait._replace(end=at)
