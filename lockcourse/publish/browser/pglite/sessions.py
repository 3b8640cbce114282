"""The workers' sessions on PGlite: their transactions, lock waits and deadlocks.

No session has a connection. Each records its statements, and `replay` finds the outcome of the next
one. A statement that has to wait runs again, with its original snapshot, after its holder has
released locks. As on a real server, waiting statements continue in the order of their arrival.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from lockcourse.publish.browser.pglite import refusals, replay
from lockcourse.publish.browser.pglite.replay import (
    STOP,
    Blocked,
    Outcome,
    Situation,
    Step,
    Transaction,
)
from lockcourse.publish.browser.pglite.workspace import Workspace
from locklab.engine.model.commands import WRITE_STEP, Argv, statement_of
from locklab.stores.atomicity import READ_STEP
from locklab.stores.postgresql.settings import uses_one_snapshot
from locklab.stores.sessions import CANCEL, END_SESSION, HistoryEntry, Sessions, deadlock_victim
from locklab.stores.sql_commands import encode_cell
from locklab.stores.timeouts import DEADLOCK, neutralize_timeout
from locklab.stores.transactions import is_plain_read

#: The statements that take no snapshot and never wait.
_CONTROL_VERBS = {
    *(b"BEGIN", b"START", b"COMMIT", b"END", b"ROLLBACK", b"ABORT"),
    *(b"SAVEPOINT", b"RELEASE", b"SET", b"RESET"),
}


@dataclass(frozen=True)
class Unfinished:
    """A statement that waits for a lock, or has stopped between its read and write steps.

    Attributes:
        counters: the values of the sequences when it began to wait.
        half_done: whether it may already have locked or written rows.
    """

    step: Step
    blocked: Blocked
    counters: tuple[Any, ...]
    half_done: bool


@dataclass
class SessionState:
    """One session. `steps` is empty unless it is in a transaction.

    Attributes:
        first_snapshot: that of the transaction's first query, which REPEATABLE READ keeps.
        closing: whether the client has disconnected while its statement was waiting.
    """

    steps: tuple[Step, ...] = ()
    failed: bool = False
    first_snapshot: int | None = None
    unfinished: Unfinished | None = None
    closing: bool = False

    @property
    def idle(self) -> bool:
        return not self.steps and not self.unfinished

    @property
    def needs_snapshots(self) -> bool:
        """Whether it has done more than BEGIN."""
        return bool(self.steps[1:] or self.unfinished) or self.first_snapshot is not None

    @property
    def commands(self) -> list[Argv]:
        unfinished = [self.unfinished.step] if self.unfinished else []
        return [step.argv for step in (*self.steps, *unfinished)]

    def transaction(self, *, with_reads: bool) -> Transaction:
        return Transaction(
            tuple(step for step in self.steps if with_reads or not _only_reads(step))
        )

    def roll_back_to(self, savepoint: str | None) -> None:
        """Undo the steps after a savepoint. None means the innermost, or else the BEGIN."""
        open_savepoints: list[tuple[str | None, int]] = [(None, 0)]
        for index, step in enumerate(self.steps):
            name = statement_of(step.argv).tokens[-1].name
            if step.argv[0] == b"SAVEPOINT":
                open_savepoints.append((name, index))
            elif step.argv[0] == b"RELEASE":
                while open_savepoints.pop()[0] != name:
                    pass
        last = max(index for name, index in open_savepoints if savepoint in (None, name))
        self.steps = self.steps[: last + 1]


class ReplayedSessions(Sessions):
    """Implements the public members of `Sessions` without connections."""

    def __init__(self, workspace: Workspace, pooled: int) -> None:
        self._data, self._schema = workspace, workspace.tables
        self.clear()

    def clear(self) -> None:
        self._states: dict[str, SessionState] = {}
        self._replies: dict[str, bytes] = {}
        self._released: set[str] = set()  # the sessions whose waiters must try again
        self._queue: list[str] = []  # by the start of the current wait, not of the statement
        self.waiting = {}
        self.reading = set()

    def apply(self, entry: HistoryEntry) -> dict[str, bytes]:
        name, argv = entry.session, entry.argv
        state = self._states.setdefault(name, SessionState())
        self._replies = {}
        if argv == CANCEL:
            self._fail(name, b"")
        elif argv == END_SESSION and not state.unfinished:
            self._disconnect(name)
        elif argv in (END_SESSION, WRITE_STEP):
            state.closing = argv == END_SESSION
            if name in self.reading:
                self._resume(name)
        else:
            self._start(name, neutralize_timeout(argv))
        self._resume_waiters()
        if not any(state.needs_snapshots for state in self._states.values()):
            self._data.restore(self._data.read())  # forget the commits
        return self._replies

    def replay(self, history: Iterable[HistoryEntry]) -> bool:
        for entry in history:
            self.apply(entry)
        return True

    def open_sessions(self) -> tuple[str, ...]:
        return tuple(sorted(n for n, s in self._states.items() if not s.idle and not s.closing))

    @property
    def locked(self) -> bool:
        return False

    @property
    def names(self) -> dict[int, str]:
        return dict(enumerate(self._states))

    def in_transaction(self, session: str) -> bool:
        return session in self._states and not self._states[session].idle

    def backend_of(self, session: str) -> SessionState:
        return self._states[session]

    def wait_reason(self, session: str) -> str:
        """Describe what would unblock a session. The first to wait for a row blocks the others."""
        waits = {name: unfinished.blocked for name, unfinished in self._lock_waits().items()}
        own = waits[session]
        first = next(name for name, blocked in waits.items() if blocked.release == own.release)
        holder = first if own.locktype == "tuple" and first != session else own.holder
        return f"{holder[0]} {own.release}"

    # -- Running statements --------------------------------------------------------------------

    def _start(self, name: str, argv: Argv) -> None:
        state, snapshot = self._states[name], len(self._data.commits)
        if argv[0] in _CONTROL_VERBS:
            snapshot = 0
        elif state.steps and argv[0] != b"LOCK":
            if state.first_snapshot is None:
                state.first_snapshot = snapshot
            if self._keeps_snapshot(state):
                snapshot = state.first_snapshot
        self._run(name, Step(argv, snapshot), stops=argv[0] == READ_STEP)

    def _resume(self, name: str) -> None:
        state = self._states[name]
        assert state.unfinished
        step = state.unfinished.step
        # A statement takes its snapshot after it has locked its tables.
        if state.unfinished.blocked.locktype == "relation" and not self._keeps_snapshot(state):
            step = step._replace(snapshot=len(self._data.commits))
        if step.counters == state.unfinished.counters:  # it has not used a sequence yet
            step = step._replace(counters=())
        self.reading.discard(name)
        self._run(name, step, stops=False)

    def _keeps_snapshot(self, state: SessionState) -> bool:
        return uses_one_snapshot((), map(statement_of, state.commands))

    def _run(self, name: str, step: Step, *, stops: bool) -> None:
        state = self._states[name]
        self._check(name, step.argv)
        uses_sequences = not state.failed and self._schema.uses_sequences(statement_of(step.argv))
        if uses_sequences and not step.counters:
            step = step._replace(counters=self._data.counters)
        outcome = replay.run(self._schema, self._situation(name, step, stops=stops))
        if step.counters:
            self._advance_sequences(step, state.unfinished, outcome.data.counters)
        if outcome.blocked:
            self._wait(name, step, outcome.blocked, outcome.data.counters)
        elif outcome.step.reply.startswith(b"-"):
            self._fail(name, outcome.step.reply)
        else:
            self._record(name, outcome.step._replace(snapshot=step.snapshot), outcome)
            self._finish(name, outcome.step.reply)

    def _situation(self, name: str, step: Step, *, stops: bool) -> Situation:
        """Leave out what cannot affect the statement, so that more outcomes can be reused."""
        data, state, verb = self._data, self._states[name], step.argv[0]
        with_reads = verb in (b"LOCK", b"SET")
        own = state.transaction(with_reads=with_reads)._replace(failed=state.failed)
        never_waits = verb in _CONTROL_VERBS or (is_plain_read(step.argv) and not self._has_lock())
        if never_waits and not own.steps:
            return Situation(data.read().tables, (), (), own, step._replace(snapshot=0))
        others = []
        for other_name, other in sorted(self._states.items()):
            transaction = other.transaction(with_reads=with_reads)
            if other.unfinished and other.unfinished.half_done:
                transaction = transaction._replace(locked=other.unfinished.blocked.locked)
            if other is not state and (transaction.steps[1:] or transaction.locked):
                others.append((other_name, transaction))
        return Situation(
            data.base.tables, data.commits, () if never_waits else (*others,), own, step, stops
        )

    def _advance_sequences(
        self, step: Step, unfinished: Unfinished | None, after: tuple[Any, ...]
    ) -> None:
        has_used_sequences = unfinished and unfinished.step.counters != unfinished.counters
        if not unfinished or not has_used_sequences or self._data.counters == unfinished.counters:
            self._data.counters = after
        elif after != unfinished.counters:
            raise refusals.refusal(step.argv, "uses a sequence both before and after it waits")

    def _record(self, name: str, step: Step, outcome: Outcome) -> None:
        """Add a successful statement to its transaction, or commit it."""
        state, verb = self._states[name], step.argv[0]
        if outcome.idle:
            steps = state.transaction(with_reads=False).steps if state.steps else (step,)
            rolled_back = state.failed or verb in (b"ROLLBACK", b"ABORT")
            if not rolled_back and not all(map(_changes_nothing, steps)):
                self._data.commit(Transaction(steps), outcome.data)
            self._states[name] = SessionState(closing=state.closing)
            self._released.add(name)
        elif verb == b"ROLLBACK":
            state.roll_back_to(statement_of(step.argv).tokens[-1].name)
            state.failed = False
            self._released.add(name)
        elif not _is_failed_try_lock(step):
            state.steps += (step,)

    def _fail(self, name: str, reply: bytes) -> None:
        """End a statement with an error, which releases the locks since the last savepoint."""
        state = self._states[name]
        state.roll_back_to(None)
        state.failed = bool(state.steps)
        self._released.add(name)
        self._finish(name, reply)

    def _finish(self, name: str, reply: bytes) -> None:
        state = self._states[name]
        state.unfinished = None
        self.waiting.pop(name, None)
        if state.closing:  # a server notices the disconnect only when it replies
            self._disconnect(name)
        elif reply:
            self._replies[name] = reply

    def _disconnect(self, name: str) -> None:
        del self._states[name]
        self._released.add(name)

    # -- Waiting -------------------------------------------------------------------------------

    def _wait(self, name: str, step: Step, blocked: Blocked, counters: tuple[Any, ...]) -> None:
        state = self._states[name]
        statement = statement_of(step.argv)
        if statement.verb == "FETCH":  # its query is in the DECLARE before it
            statement = statement_of(state.steps[-1].argv)
        asks_to_share = self._asks_to_share() or refusals.shares_locks(statement)
        shared = asks_to_share or self._schema.has_foreign_keys
        if blocked.holder == STOP:
            self.reading.add(name)
            # Only a WITH clause can lock rows before the first write begins.
            half_done = statement.verb == "WITH" and bool(blocked.locked or shared)
        else:
            one_lock = refusals.needs_one_lock(
                self._schema, statement, on_key=blocked.on_key, on_index=blocked.on_index
            )
            half_done = blocked.locktype != "relation" and not one_lock
        if refusals.takes_several_advisory_locks(statement):
            raise refusals.refusal(step.argv, "waits, but may already hold an advisory lock")
        if half_done and (asks_to_share or refusals.skips_locked_rows(statement)):
            raise refusals.refusal(step.argv, "waits after it may have shared or skipped rows")
        if half_done and self._schema.has_foreign_keys:
            raise refusals.foreign_key_refusal(step.argv)
        state.unfinished = Unfinished(step, blocked, counters if step.counters else (), half_done)
        self.waiting[name] = None
        self._queue = [*(other for other in self._queue if other != name), name]

    def _lock_waits(self) -> dict[str, Unfinished]:
        """Return the statements that wait for another session, the longest wait first."""
        names = (name for name in self._queue if name in self.waiting)
        statements = ((name, self._states[name].unfinished) for name in names)
        return {name: each for name, each in statements if each and name not in self.reading}

    def _resume_waiters(self) -> None:
        """Resume statements and resolve deadlocks, until all have finished or must still wait."""
        ready: set[str] = set()
        while True:
            waits = self._lock_waits()
            ready |= {name for name in waits if waits[name].blocked.holder in self._released}
            self._released.clear()
            graph = {name: [waits[name].blocked.holder] for name in self.waiting if name in waits}
            if name := next((name for name in waits if name in ready), ""):
                ready.remove(name)
                self._resume(name)
            elif victim := deadlock_victim(graph):
                self._fail(victim, DEADLOCK)
            else:
                break
        if len(waits) > 1:
            self._check_queue([*waits.values()])

    # -- Refusing what cannot be reproduced ----------------------------------------------------

    def _check(self, name: str, argv: Argv) -> None:
        statement = statement_of(argv)
        others = [state for other, state in self._states.items() if other != name]
        unfinished = [state.unfinished for state in others if state.unfinished]
        if name != "lab" and (argv[0] == b"LOCK" or self._has_lock()):
            active = 1 + sum(not state.idle for state in others)
            refusals.check_table_locks(argv, [each.step.argv for each in unfinished], active)
        for each in unfinished:
            if each.half_done:
                refusals.check_beside_half_done(self._schema, argv, each.step.argv)
        if refusals.skips_locked_rows(statement) and (
            refusals.shares_locks(statement) or self._has_shared_locks()
        ):
            raise refusals.refusal(argv, "skips rows that may have shared locks")

    def _check_queue(self, waits: list[Unfinished]) -> None:
        """The order of arrival decides only among statements that want the same exclusive lock."""
        want_several = len({each.blocked.release for each in waits}) > 1
        if self._has_shared_locks() or (want_several and any(each.half_done for each in waits)):
            raise refusals.refusal(waits[-1].step.argv, "waits together with another statement")

    def _commands(self) -> list[Argv]:
        return [argv for state in self._states.values() for argv in state.commands]

    def _has_lock(self) -> bool:
        return any(argv[0] == b"LOCK" for argv in self._commands())

    def _has_shared_locks(self) -> bool:
        return self._schema.has_foreign_keys or self._asks_to_share()

    def _asks_to_share(self) -> bool:
        """Whether a statement of an open transaction has a clause such as FOR SHARE."""
        return any(map(refusals.shares_locks, map(statement_of, self._commands())))


def _changes_nothing(step: Step) -> bool:
    return step.argv[0] in _CONTROL_VERBS or _only_reads(step) or _is_failed_try_lock(step)


def _only_reads(step: Step) -> bool:
    """Whether it has locked only tables. This includes a SKIP LOCKED that found no row."""
    statement = statement_of(step.argv)
    if refusals.skips_locked_rows(statement) and step.argv[0] == b"SELECT":
        may_hide_rows = statement.access.compound or statement.contains("offset")
        return step.reply == b"*0\r\n" and not may_hide_rows
    return is_plain_read(step.argv)


def _is_failed_try_lock(step: Step) -> bool:
    """Whether it only failed to get an advisory lock. A replay could get that lock."""
    statement = statement_of(step.argv)
    return (
        statement.starts_with("select pg_try_advisory_xact_lock (")
        and not refusals.takes_several_advisory_locks(statement)
        and step.reply == b"*1\r\n*1\r\n" + encode_cell(False)
    )
