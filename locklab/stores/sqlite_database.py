"""A store that uses real SQLite to model a remote database.

Although SQLite has no network, the checker can lose a reply (`?`) or a request (`~`). The worker
then immediately gets `ConnectionLost`, a subclass of `sqlite3.OperationalError`, and its
transaction is rolled back. Its next statement opens a new session.

Each session has its own connection to one file, so locking and isolation are SQLite's own.
Statements never block: a conflict fails with "database is locked" (SQLITE_BUSY).

Open transactions cannot be copied, so restoring a snapshot reloads the committed data and replays
their statements. This is exact for two reasons. Session state outside a transaction is rejected, as
are clocks and random values. And with a rollback journal, no commit can succeed while another
transaction is reading, so all open transactions started from the same data.

Known gap: a column's default can read the real clock or a random value. Only a statement that names
that column is rejected, so a worker can still get the value with `SELECT *`.
"""

import contextlib
import shutil
import sqlite3
import tempfile
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any, NamedTuple

from locklab.engine.model.commands import Argv, Command, SendCommand, SqlText, statement_of
from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.engine.model.server_use import ServerUse
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.store import (
    Contents,
    StatementsAtState,
    Store,
    UnblockedReplies,
    index_by_name,
)
from locklab.sql import SQLITE, Statement, outline
from locklab.stores import advice
from locklab.stores.connection import Connection, validate_schema
from locklab.stores.rows import Table, row_contents
from locklab.stores.sql_commands import decode_parameters, error_reply, reply
from locklab.stores.sqlite_ids import with_skipped_ids

#: Allowed only in the setup, because a connection's schema cache is state that we cannot restore.
_DDL_VERBS = {"CREATE", "DROP", "ALTER"}
_VERBS = {
    "SELECT",
    "VALUES",
    "WITH",
    "INSERT",
    "REPLACE",
    "UPDATE",
    "DELETE",
    "BEGIN",
    "COMMIT",
    "END",
    "ROLLBACK",
    "SAVEPOINT",
    "RELEASE",
    "EXPLAIN",
    *_DDL_VERBS,
}
_COMMIT_VERBS = {b"COMMIT", b"END", b"RELEASE"}
#: Functions that depend on the real clock, random values or the session's history.
_NONDETERMINISTIC = {
    "random",
    "randomblob",
    "date",
    "time",
    "datetime",
    "julianday",
    "unixepoch",
    "strftime",
    "timediff",
    "current_date",
    "current_time",
    "current_timestamp",
    "changes",
    "total_changes",
    "last_insert_rowid",
    "load_extension",
}
_CREATE_TEMP_ACTIONS = {
    sqlite3.SQLITE_CREATE_TEMP_TABLE,
    sqlite3.SQLITE_CREATE_TEMP_VIEW,
    sqlite3.SQLITE_CREATE_TEMP_INDEX,
    sqlite3.SQLITE_CREATE_TEMP_TRIGGER,
}


class sqlite:  # noqa: N801  (used like a function)
    """Declare a SQLite database as `lab.shared.<name>`, created by the given statements.

    Raises:
        LabkitError: if there are no statements, or one is not a string. SQL errors are reported
            later, when the setup assigns the resource.
    """

    def __init__(self, *statements: str) -> None:
        self.statements = validate_schema(statements, caller="sqlite")

    def store(self) -> Store:
        return Database(self.statements)

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> Connection:
        return Connection(ask, new_session, name)


@dataclass(frozen=True, eq=False)
class Committed:
    """The committed data, both as a file image and as decoded tables."""

    image: bytes
    schema: tuple[Any, ...]
    tables: tuple[Table, ...]

    @cached_property
    def fingerprint(self) -> str:
        """A comparison key. It uses `repr`, because Python would treat 1 and 1.0 as equal."""
        return repr((self.schema, self.tables))


class HistoryEntry(NamedTuple):
    """A statement of an open transaction. `busy` marks a COMMIT that failed due to a reader."""

    session: str
    argv: Argv
    busy: bool


@dataclass(frozen=True, eq=False)
class Snapshot:
    """The committed data, and the statements of the open transactions in execution order."""

    committed: Committed
    history: tuple[HistoryEntry, ...]

    @cached_property
    def fingerprint(self) -> Any:
        # These statements did not conflict, so their order across sessions is irrelevant.
        by_session = tuple(
            (name, tuple(entry[1:] for entry in self.history if entry.session == name))
            for name in sorted(self.sessions)
        )
        return self.committed.fingerprint, by_session

    @cached_property
    def sessions(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(entry.session for entry in self.history))

    def contents(self) -> Contents:
        """Return the committed rows by name, such as "account 1" -> "100"."""
        tables = self.committed.tables
        return index_by_name(entry for table in tables for entry in row_contents(table))

    def deadline(self) -> int | None:
        return None


class _StoreConnection(sqlite3.Connection):
    """By this class, `engine.isolation` tells our connections from those of the user."""


class _Authorizer:
    """A SQLite authorizer callback that denies operations that cannot be replayed.

    It must not refer to its `Database`: the garbage collector cannot see through a connection's
    callback, so the database would never be freed.

    Attributes:
        statement: the one that SQLite is compiling.
        denial_reason: why the last operation was denied, for the error message.
    """

    statement: Statement
    denial_reason = ""

    def __call__(
        self, action: int, first: str | None, second: str | None, _: Any, trigger_or_view: Any
    ) -> int:
        """Allow or deny one operation. `Database` itself handles the columns' defaults."""
        name = (second or "").lower()
        if (
            action == sqlite3.SQLITE_FUNCTION
            and name in _NONDETERMINISTIC
            and (trigger_or_view or name in _names_outside_defaults(self.statement))
        ):
            self.denial_reason = f"{name}() is nondeterministic: {advice.instead_of_sqlite(name)}"
        elif action in _CREATE_TEMP_ACTIONS:
            self.denial_reason = "a temporary table belongs to one connection"
        else:
            return sqlite3.SQLITE_OK
        return sqlite3.SQLITE_DENY


class Database:
    """The store: a database in a temporary file, with an in-memory journal.

    Args:
        statements: the SQL that creates and populates the tables.
    """

    unblocked_replies: UnblockedReplies = ()  # no statement blocks
    server_notice = rejection_hint = ""
    server_use = ServerUse()
    server_version = f"SQLite {sqlite3.sqlite_version}"

    def __init__(self, statements: Sequence[str]) -> None:
        folder = tempfile.mkdtemp(prefix="labkit-sqlite-")
        self._path = Path(folder, "db")
        self._authorizer = _Authorizer()
        self._open: list[sqlite3.Connection] = []
        self.close = weakref.finalize(self, _close, folder, self._open)
        self._memory = self._track(_StoreConnection(":memory:", check_same_thread=False))
        self._admin = self._connect(guarded=False)
        self._admin.execute("PRAGMA user_version = 1")  # an empty file cannot be serialized
        self._connections = {"lab": self._connect(guarded=True)}
        self._history: list[HistoryEntry] = []
        #: Each (table, column) that may have got a nondeterministic default, with its function.
        self._defaulted: dict[tuple[str, str], str] = {}
        self._load_schema(statements)
        self._version, self._committed = self._data_version(), self._read()
        if _nondeterministic_defaults(self._committed.schema):
            for sql in statements:
                self._record_defaults(outline(sql, SQLITE), self._committed.schema)

    def execute(self, command: Command, now_ms: int) -> bytes:
        """Execute a statement in its session and return the encoded reply."""
        if command.session != "lab" and command.name in _DDL_VERBS:
            raise NotModelled(
                f'"{command}": a worker cannot change the schema. Create tables in the setup.'
            )
        connection, argv = self._connection(command.session), command.argvs[0]
        self._reject_defaulted_columns(statement_of(argv))
        response, busy = self._run(connection, argv)
        self._record_defaults(statement_of(argv), self._committed.schema)
        if not connection.in_transaction:
            self._history = [entry for entry in self._history if entry.session != command.session]
            self._refresh_committed()
        elif not busy or (
            argv[0] in _COMMIT_VERBS and not self._has_pending_commit(command.session)
        ):
            self._history.append(HistoryEntry(command.session, argv, busy))
        return response

    def snapshot(self) -> Snapshot:
        return Snapshot(self._committed, tuple(self._history))

    def restore(self, snapshot: Snapshot, new: Sequence[str] = ()) -> None:
        """Restore a snapshot, and also open connections for the sessions in `new`."""
        for connection in self._connections.values():
            connection.rollback()
        for session in {*snapshot.sessions, *new} - self._connections.keys():
            # Connect before the replay, because a write lock would make the PRAGMAs fail.
            self._connections[session] = self._connect(guarded=True)
        if snapshot.committed is not self._committed:
            self._memory.deserialize(snapshot.committed.image)
            self._memory.backup(self._admin)
            self._committed, self._version = snapshot.committed, self._data_version()
        with contextlib.ExitStack() as stack:
            if any(entry.busy for entry in snapshot.history):
                # Make the COMMIT fail again with a read lock: the original reader may be gone.
                self._admin.execute("BEGIN")
                stack.callback(self._admin.rollback)
                self._admin.execute("SELECT 1 FROM sqlite_master").fetchall()
            for entry in snapshot.history:
                self._run(self._connections[entry.session], entry.argv)
        self._history = list(snapshot.history)

    def table_names(self, snapshot: Snapshot) -> Iterable[str]:
        return (table.name for table in snapshot.committed.tables)

    def reads_clock(self, statement: Statement) -> bool:
        return False  # It refuses such statements.

    def unchecked_race(self, states: Iterable[StatementsAtState]) -> str | None:
        return None  # a statement locks the whole file

    def skip_ids(self, offsets: Iterator[int]) -> None:
        """Advance each table's next row ID by the next offset."""
        self._memory.deserialize(with_skipped_ids(self._committed.image, offsets))
        self._memory.backup(self._admin)
        self._version, self._committed = self._data_version(), self._read()

    def expire(self, now_ms: int) -> None:
        """Rows do not expire."""

    def end(self, sessions: Iterable[str], now_ms: int = 0) -> None:
        """Close the sessions' connections, which rolls back their open transactions."""
        for name in set(sessions) & self._connections.keys():
            connection = self._connections.pop(name)
            self._open.remove(connection)
            connection.close()
            self._history = [entry for entry in self._history if entry.session != name]

    # -- connections --------------------------------------------------------------------------

    def _connection(self, session: str) -> sqlite3.Connection:
        if session not in self._connections:
            self.restore(self.snapshot(), new=(session,))
        return self._connections[session]

    def _connect(self, *, guarded: bool) -> sqlite3.Connection:
        connection = self._track(
            _StoreConnection(self._path, isolation_level=None, timeout=0, check_same_thread=False)
        )
        connection.execute("PRAGMA journal_mode = MEMORY")
        connection.execute("PRAGMA synchronous = OFF")
        if guarded:
            connection.execute("PRAGMA foreign_keys = ON")
            connection.set_authorizer(self._authorizer)
        return connection

    def _track(self, connection: sqlite3.Connection) -> sqlite3.Connection:
        self._open.append(connection)
        return connection

    def _run(self, connection: sqlite3.Connection, argv: Argv) -> tuple[bytes, bool]:
        """Execute a statement. Return the reply and whether it failed with SQLITE_BUSY."""
        statement, self._authorizer.denial_reason = statement_of(argv), ""
        self._authorizer.statement, sql = statement, statement.text
        if statement.verb not in _VERBS and sqlite3.complete_statement(sql + ";"):
            self._reject_unsupported_verb(statement)
        cursor = connection.cursor()
        try:
            return reply(cursor.execute(sql, decode_parameters(argv))), False
        except sqlite3.Error as error:
            if self._authorizer.denial_reason:
                raise NotModelled(f'"{statement}": {self._authorizer.denial_reason}.') from error
            busy = getattr(error, "sqlite_errorcode", 0) & 0xFF == sqlite3.SQLITE_BUSY
            return error_reply(error), busy
        except OverflowError as error:
            return error_reply(sqlite3.DataError(str(error))), False
        finally:
            cursor.close()

    def _reject_unsupported_verb(self, statement: Statement) -> None:
        if statement.verb in {"PRAGMA", "ATTACH", "DETACH", "VACUUM", "ANALYZE", "REINDEX"}:
            raise NotModelled(
                f'"{statement}": {statement.verb} changes how a connection or the file works, '
                f"which is not modelled."
            )

    def _record_defaults(self, statement: Statement, schema: tuple[Any, ...]) -> None:
        """Remember each column that an INSERT has left to a nondeterministic default."""
        for (table, column), function in _nondeterministic_defaults(schema).items():
            omits_column = statement.contains(f"into {table} (", 'into "" (', "default values")
            if omits_column and table in statement.names and column not in statement.names:
                self._defaulted[table, column] = function

    def _reject_defaulted_columns(self, statement: Statement) -> None:
        for (table, column), function in self._defaulted.items():
            if {table, column} <= statement.names:
                raise NotModelled(
                    f'"{statement}" uses {table}.{column}, whose default is nondeterministic. '
                    f"Set it in every INSERT: {advice.instead_of_sqlite(function)}."
                )

    def _has_pending_commit(self, session: str) -> bool:
        """Return whether a reader made the session's COMMIT fail, which locks out new readers."""
        return any(entry.busy for entry in self._history if entry.session == session)

    # -- contents -----------------------------------------------------------------------------

    def _load_schema(self, statements: Sequence[str]) -> None:
        for number, sql in enumerate(statements, start=1):
            statement = outline(sql, SQLITE)
            where = f'sqlite(): statement {number}, "{statement}"'
            try:
                response, _ = self._run(self._connections["lab"], (b"", SqlText.of(statement)))
            except NotModelled as error:
                raise LabkitError(f"{where}, cannot be used here. {error}") from error
            if response[:1] == b"-":
                reason = SqlError.from_reply(response).message.strip()
                raise LabkitError(f"{where}, fails: {reason}.")
        if self._connections["lab"].in_transaction:
            raise LabkitError("sqlite(): its statements leave a transaction open. Add COMMIT.")

    def _refresh_committed(self) -> None:
        """Reread the committed data if it has changed."""
        with contextlib.suppress(sqlite3.OperationalError):  # BUSY: the writer has not committed
            version = self._data_version()
            if version != self._version:
                self._version, self._committed = version, self._read()

    def _data_version(self) -> int:
        """Changes whenever another connection commits."""
        return int(self._admin.execute("PRAGMA data_version").fetchone()[0])

    def _read(self) -> Committed:
        execute = self._admin.execute
        schema = tuple(
            execute("SELECT type, name, sql FROM sqlite_master ORDER BY 1, 2").fetchall()
        )
        tables = tuple(self._table(name) for kind, name, _ in schema if kind == "table")
        return Committed(self._admin.serialize(), schema, tables)

    def _table(self, name: str) -> Table:
        quoted = '"' + name.replace('"', '""') + '"'
        info = self._admin.execute(f"PRAGMA table_info({quoted})").fetchall()
        keys = sorted(
            (key_position, position) for position, *_, key_position in info if key_position
        )
        try:
            rows = self._admin.execute(f"SELECT rowid, * FROM {quoted} ORDER BY rowid").fetchall()
        except sqlite3.OperationalError:  # WITHOUT ROWID
            rows = self._admin.execute(f"SELECT 0, * FROM {quoted}").fetchall()
        columns = tuple(column for _, column, *_ in info)
        return Table(name, columns, tuple(position for _, position in keys), tuple(rows))


def _names_outside_defaults(statement: Statement) -> set[str]:
    """Return a statement's names, apart from those in `DEFAULT value` and `DEFAULT (...)`."""
    defaults: set[int] = set()
    for index, word in enumerate(statement.words):
        if word == "default" and statement.starts_with("(", at=index + 1):
            defaults.update(*statement.arguments(index))
        elif word == "default":
            defaults.add(index + 1)
    return {token.name for index, token in enumerate(statement.tokens) if index not in defaults}


@lru_cache(maxsize=64)
def _nondeterministic_defaults(schema: tuple[Any, ...]) -> dict[tuple[str, str], str]:
    """Map each (table, column) whose default calls such a function to that function."""
    defaults = {}
    for kind, name, sql in schema:
        table = outline(sql or "", SQLITE)
        if kind == "table" and "(" in table.words:
            for span in table.split(",", table.words.index("(") + 1, (")",)):
                calls = {table.calls.get(index, "") for index in span} & _NONDETERMINISTIC
                if calls and "default" in table.words[span.start : span.stop]:
                    defaults[name.lower(), table.tokens[span.start].name] = min(calls)
    return defaults


def _close(folder: str, connections: list[sqlite3.Connection]) -> None:
    for connection in connections:
        connection.close()
    shutil.rmtree(folder, ignore_errors=True)
