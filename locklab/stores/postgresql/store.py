"""The PostgreSQL store: its rules for isolation, lock waits, timeouts and virtual time.

Snapshot and restore are inherited from `ServerDatabase`, which also documents the hooks.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterable, Sequence
from dataclasses import replace

from locklab.engine.model import resp
from locklab.engine.model.commands import (
    READ_STEP_DONE,
    WRITE_STEP,
    Argv,
    Command,
    SqlText,
    Waiting,
    statement_of,
)
from locklab.engine.model.errors import NotModelled
from locklab.sql import POSTGRESQL, parse
from locklab.stores.atomicity import WRITE_VERBS, needs_read_step
from locklab.stores.postgresql import statement_races
from locklab.stores.postgresql.dialect import (
    in_transaction_after,
    is_plain_read,
    reject_unsupported,
    requests_snapshot_isolation,
)
from locklab.stores.postgresql.metadata import MetadataConnection
from locklab.stores.postgresql.passthrough import decode_client_settings
from locklab.stores.postgresql.tables import Workspace, acquire, release
from locklab.stores.server_store import ServerDatabase
from locklab.stores.sessions import HistoryEntry, Sessions
from locklab.stores.timeouts import TERMINATED, Timeouts

#: Pseudo-verbs for the two steps of a locking SELECT that runs as a cursor.
_OPEN_CURSOR, _FETCH_CURSOR = b"(opens)", b"(fetches)"
#: Finds the processes that block a session, and the lock that it waits for.
_LOCK_WAIT_QUERY = """
SELECT pg_blocking_pids({pid});
SELECT locktype, relation::regclass, page, tuple, classid, objid, objsubid FROM pg_locks
WHERE pid = {pid} AND (NOT granted OR locktype = 'tuple') ORDER BY locktype DESC, granted
"""


class Database(ServerDatabase):
    """A store on a PostgreSQL server.

    Args:
        statements: the SQL that creates and populates the tables.
        timeouts: the default timeouts of every session.
        pooled: see `Sessions`.
    """

    _termination_reply = TERMINATED

    def execute(self, command: Command, now_ms: int) -> bytes | Waiting:
        """Execute a statement, splitting a SELECT that reads before it locks into two steps.

        The split uses a cursor, which takes its snapshot on DECLARE and locks rows on FETCH.
        """
        session = command.session
        session_history = [
            entry.argv for entry in self._current.history if entry.session == session
        ]
        command = self._with_virtual_time(command, session_history, now_ms)
        argv = command.argvs[0]
        cursor = f"labkit_{len(session_history)}"
        if argv == WRITE_STEP and session_history and session_history[-1][0] == _OPEN_CURSOR:
            cursor, client = (
                statement_of(session_history[-1]).words[1],
                decode_client_settings(session_history[-1]),
            )
            fetch = [_FETCH_CURSOR, SqlText.of(parse(f"FETCH ALL FROM {cursor}", POSTGRESQL))]
            if client is not None:
                fetch.append(client._replace(types=(), parameter_formats=()).encoded)
            return super().execute(_with_words(command, *fetch), now_ms)
        if session == "lab" or not self._reads_then_locks(session, argv):
            return super().execute(command, now_ms)
        declare = parse(f"DECLARE {cursor} CURSOR FOR {statement_of(argv).text}", POSTGRESQL)
        reply = super().execute(
            _with_words(command, _OPEN_CURSOR, SqlText.of(declare), *argv[2:]), now_ms
        )
        opened = isinstance(reply, bytes) and reply.startswith(resp.OK)
        return READ_STEP_DONE if opened else reply

    def _with_virtual_time(
        self, command: Command, session_history: list[Argv], now_ms: int
    ) -> Command:
        """Attach the virtual time to an external program's statement if it needs it.

        BEGIN always records the time, because `now()` returns the start of the transaction.
        """
        argv = command.argvs[0]
        client = decode_client_settings(argv)
        if client is None:
            return command
        if in_transaction_after(argv):
            client = client._replace(now_ms=now_ms)
        elif self._reads_clock(argv):
            begins = [
                decode_client_settings(earlier)
                for earlier in session_history
                if in_transaction_after(earlier)
            ]
            begin = begins[-1] if begins and self._current.in_transaction(command.session) else None
            client = client._replace(now_ms=now_ms, begun_ms=begin.now_ms if begin else now_ms)
        return _with_words(command, *argv[:-1], client.encoded)

    def _reads_clock(self, argv: Argv) -> bool:
        statement = statement_of(argv)
        return bool(statement.clock_calls) or self._workspace.writes_automatic_timestamp(statement)

    def unchecked_race(self, states: Iterable[statement_races.StatementsAtState]) -> str | None:
        """Describe a race within statements that the search did not cover, or return None."""
        return statement_races.unchecked_race(states, self._workspace.keys)

    @property
    def reference(self) -> MetadataConnection:
        """The connection that answers external programs' metadata queries."""
        return self._workspace.reference

    def _reads_then_locks(self, session: str, argv: Argv) -> bool:
        """Return whether a SELECT needs separate read and lock steps."""
        if argv[0] not in (b"SELECT", b"WITH") or not self._current.in_transaction(session):
            return False
        access = statement_of(argv).access
        if access.tables_written:  # a cursor cannot write
            return False
        transaction = self._current_transaction(session)
        if any(map(requests_snapshot_isolation, transaction)):
            return access.locks_result and _has_no_snapshot_yet(transaction)
        return access.locks_result and access.reads_other_rows

    def _current_transaction(self, session: str) -> list[Argv]:
        """Return the statements of the session's open transaction, starting with its BEGIN."""
        if not self._current.in_transaction(session):
            return []
        history = [entry.argv for entry in self._current.history if entry.session == session]
        begin = max(index for index, argv in enumerate(history) if in_transaction_after(argv))
        return history[begin:]

    def __init__(self, statements: Sequence[str], timeouts: Timeouts, pooled: int = 0) -> None:
        workspace = acquire(statements)
        self.close = weakref.finalize(self, release, workspace)
        self._timeouts = timeouts
        super().__init__(workspace, pooled)

    def _reject_unsupported(self, session: str, argv: Argv) -> None:
        if argv[0] in (_OPEN_CURSOR, _FETCH_CURSOR):
            return
        statement, has_clock = statement_of(argv), decode_client_settings(argv) is not None
        reject_unsupported(
            statement, begun=self._current.in_transaction(session), has_clock=has_clock
        )
        if not has_clock and self._workspace.writes_automatic_timestamp(statement):
            raise NotModelled(
                f'"{statement}" writes to a table with an automatic timestamp, which is '
                "supported only for external programs."
            )

    def _needs_read_step(self, session: str, argv: Argv) -> bool:
        if statement_of(argv).verb not in WRITE_VERBS:
            return False
        transaction = self._current_transaction(session)
        if any(map(requests_snapshot_isolation, transaction)):  # snapshot is taken once
            return _has_no_snapshot_yet(transaction)
        single_row_tables = {
            table.name for table in self._current.committed.tables if len(table.rows) < 2
        }
        return needs_read_step(statement_of(argv), self._workspace.keys, single_row_tables)

    def _can_omit(self, entry: HistoryEntry, replies: dict[str, bytes]) -> bool:
        reply = replies.get(entry.session, b"-")
        session_history = (
            earlier.argv for earlier in self._current.history if earlier.session == entry.session
        )
        return (
            reply[:1] != b"-"
            and is_plain_read(entry.argv)
            and not any(map(requests_snapshot_isolation, session_history))
        )

    def _wait_timeout(self, session: str) -> tuple[int | None, bytes]:
        return self._session_timeouts(session).wait_timeout

    def _idle_timeout_ms(self, session: str) -> int:
        return self._session_timeouts(session).idle_in_transaction_session

    def _wait_reason(self, session: str) -> str:
        return _wait_reason(self._workspace, self._sessions, session)

    def _session_timeouts(self, session: str) -> Timeouts:
        return self._timeouts.after(
            earlier.argv for earlier in self._current.history if earlier.session == session
        )


def _with_words(command: Command, *argv: bytes) -> Command:
    """Return the command with different SQL for the server, but the same display text."""
    return replace(command, argvs=(argv,))


def _has_no_snapshot_yet(transaction: list[Argv]) -> bool:
    """Return whether the transaction has run only BEGIN and SET, which take no snapshot."""
    return all(in_transaction_after(argv) or argv[0] == b"SET" for argv in transaction)


def _wait_reason(workspace: Workspace, sessions: Sessions, session: str) -> str:
    """Describe the event that would unblock the session, such as "A unlocks account 1"."""
    (blocking,), locks = workspace.run_sql(_LOCK_WAIT_QUERY.format(pid=sessions.pid(session)))
    blocker_pid = int(str(blocking[0]).strip("{}").split(",")[0])
    name = sessions.names.get(blocker_pid)
    holder = "another program" if name is None else name[:1] or "the pooled connection"
    # To wait for a row, a session takes a tuple lock and then waits on the holder's transaction.
    kind, table, page, position, high, low, key_count = locks[0]
    if kind == "tuple":
        return f"{holder} unlocks {workspace.row_at(str(table), f'({page},{position})')}"
    if kind == "advisory":
        unsigned_key = int(str(high)) << 32 | int(str(low))
        key = unsigned_key - (unsigned_key >> 63 << 64) if key_count == "1" else f"({high}, {low})"
        return f"{holder} releases the advisory lock {key}"
    if kind == "transactionid":
        return f"{holder} ends its transaction, which has written the same key"
    return f"{holder} unlocks the table {table}"
