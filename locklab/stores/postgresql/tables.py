"""PostgreSQL workspaces: a scratch schema with one resource's tables and connections.

A workspace reads and restores the committed data, reports lock waits, and can stop a statement
between its read and write steps. Released workspaces are reused, because creating tables and
connections is slow. Only the workspace's own connections are assumed to write to its tables.
"""

from __future__ import annotations

import atexit
import contextlib
import itertools
import signal
from collections.abc import Iterator, Sequence
from functools import cached_property, partial
from typing import Any, NamedTuple

from locklab.engine.model.errors import LabkitError, NotModelled, SchemaError
from locklab.engine.model.store import Contents
from locklab.engine.model.timestamps import start_s
from locklab.sql import POSTGRESQL, Statement, outline
from locklab.stores.atomicity import WRITE_VERBS
from locklab.stores.postgresql.backend import Backend, QueryError
from locklab.stores.postgresql.clock import CREATE_CLOCK_FUNCTIONS, set_clock, with_clock
from locklab.stores.postgresql.dialect import reject_nondeterministic
from locklab.stores.postgresql.metadata import MetadataConnection
from locklab.stores.postgresql.passthrough import PassthroughBackend
from locklab.stores.postgresql.scratch import Scratch
from locklab.stores.postgresql.server import URL, PostgresServer, database_server
from locklab.stores.rows import Table, row_contents
from locklab.stores.sessions import release_workspace, wait_readable

#: Truncate after this many row versions. While they fit on one page, scans return rows in the order
#: in which they were written.
_MAX_ROW_VERSIONS = 80
#: Lists the columns, the sequences, the unique keys and the tables with an automatic timestamp.
_SCHEMA_QUERIES = """
SELECT c.relname, a.attname, a.attgenerated <> '', array_position(i.indkey::int2[], a.attnum)
FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary
WHERE c.relkind = 'r' AND c.relnamespace = current_schema::regnamespace ORDER BY c.oid, a.attnum;
SELECT relname FROM pg_class WHERE relkind = 'S' AND relnamespace = current_schema::regnamespace;
SELECT c.relname, string_agg(a.attname, ' ') FROM pg_index i JOIN pg_class c ON c.oid = i.indrelid
JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = ANY (i.indkey)
WHERE i.indisunique AND i.indpred IS NULL AND 0 <> ALL (i.indkey::int2[])
AND c.relnamespace = current_schema::regnamespace GROUP BY c.relname, i.indexrelid;
SELECT DISTINCT c.relname FROM pg_attrdef d JOIN pg_class c ON c.oid = d.adrelid
JOIN pg_depend p ON p.classid = 'pg_attrdef'::regclass AND p.objid = d.oid
AND p.refclassid = 'pg_proc'::regclass WHERE c.relnamespace = current_schema::regnamespace
"""
#: Blocks while `Workspace.stop` holds the backend's advisory lock (7216 is an arbitrary class ID).
#: When the trigger fires, the statement has its snapshot but has not yet searched for its rows.
_STOP_FUNCTION = """
CREATE FUNCTION labkit_stop() RETURNS trigger LANGUAGE plpgsql AS
'BEGIN PERFORM pg_advisory_lock(7216, pg_backend_pid()),
pg_advisory_unlock(7216, pg_backend_pid()); RETURN NULL; END'
"""
_STOP_TRIGGER = (
    "CREATE TRIGGER labkit_stop BEFORE INSERT OR UPDATE OR DELETE ON {} "
    "FOR EACH STATEMENT EXECUTE FUNCTION labkit_stop()"
)


class Committed:
    """The committed data: the rows of all tables, and the state of each sequence."""

    def __init__(self, tables: tuple[Table, ...], counters: tuple[Any, ...]) -> None:
        self.tables = tables
        self.counters = counters

    @cached_property
    def fingerprint(self) -> Any:
        return tuple(table.rows for table in self.tables), self.counters

    @cached_property
    def contents(self) -> Contents:
        return {name: key for table in self.tables for name, key in row_contents(table)}

    def with_skipped_ids(self, offsets: Iterator[int]) -> Committed:
        counters = tuple((str(int(last) + next(offsets)), called) for last, called in self.counters)
        return Committed(self.tables, counters)


class _Layout(NamedTuple):
    """A table's columns, with the positions of the non-generated and primary key columns."""

    name: str
    columns: tuple[str, ...]
    writable: tuple[int, ...]
    keys: tuple[int, ...]


_DATABASE_NUMBERS = itertools.count(1)  # gives reproducible names on a private server


class Workspace:
    """A scratch schema and its connections.

    Attributes:
        initial: the data just after the tables were created.
        backends: the connections for workers' sessions.
        keys: each table's unique keys.
        current: the data that is committed now, or None if unknown.
    """

    #: The checker chooses the deadlock victim, instead of waiting for deadlock_timeout.
    needs_deadlock_detection = True

    def __init__(self, server: PostgresServer) -> None:
        self.server = server
        self.backends: list[PassthroughBackend] = []
        self._reference: MetadataConnection | None = None
        self.current: Committed | None = None
        self.statements: tuple[str, ...] = ()
        self._loaded_at_s: int | None = None
        self._scratch = Scratch(server) if server.process is None else None
        if self._scratch:
            atexit.register(self._scratch.remove)
            self._login, self.schema = self._scratch.login, self._scratch.schema
            self._database = self._scratch.database
        else:  # Advisory locks belong to a database, so each workspace gets its own.
            self._login, self.schema = server, "public"
            self._database = f"labkit_{next(_DATABASE_NUMBERS):012x}"
            with contextlib.closing(Backend(server, "", "public")) as connection:
                connection.run_sql(f"CREATE DATABASE {self._database}")
        self._admin = Backend(self._login, self._database, self.schema)
        self._row_versions = 0
        self._stopped: set[int] = set()
        if self._scratch:
            atexit.register(self._disconnect)  # runs first, and releases the locks on the tables

    def run_sql(self, sql: str) -> list[list[tuple[str | None, ...]]]:
        """Run SQL on the administrative connection and return the rows of each statement."""
        return self._admin.run_sql(sql)

    def add_backend(self) -> PassthroughBackend:
        """Open another connection for workers."""
        self.backends.append(PassthroughBackend(self._login, self._database, self.schema))
        return self.backends[-1]

    @property
    def reference(self) -> MetadataConnection:
        """The connection that answers external programs' metadata queries.

        Raises:
            NotModelled: if the tables are not in the public schema, where programs expect them.
        """
        if self.schema != "public":
            raise NotModelled(
                f"With {URL}, an external program needs PostgreSQL 15 or later and an account "
                f"that can create databases (ALTER ROLE ... CREATEDB). Grant that, or unset {URL}."
            )
        if self._reference is None:
            self._reference = MetadataConnection(self._login, self._database, self.schema)
        return self._reference

    @property
    def can_suspend_backends(self) -> bool:
        """Whether the server's processes are ours and can be suspended with SIGSTOP."""
        return self.server.process is not None and hasattr(signal, "SIGSTOP")

    def cancel(self, pids: Sequence[int]) -> None:
        """Cancel the running statements of these backends."""
        self.run_sql("; ".join(f"SELECT pg_cancel_backend({pid})" for pid in pids))

    def blocking(self, waiting: Sequence[Backend]) -> dict[int, list[int]]:
        """Map each connection ID to the IDs that block it. A running statement has none."""
        pids = ", ".join(str(backend.pid) for backend in waiting)
        sql = f"SELECT pid, pg_blocking_pids(pid) FROM unnest(ARRAY[{pids}]) pid"
        return {
            int(str(pid)): [
                int(blocker) for blocker in str(others).strip("{}").split(",") if blocker
            ]
            for pid, others in self.run_sql(sql)[0]
        }

    def session_lock_holders(self, backends: Sequence[Backend]) -> set[int]:
        """Return the IDs of the backends that hold an advisory lock, and update their flags."""
        pids = ", ".join(str(backend.pid) for backend in backends)
        condition = f"WHERE locktype = 'advisory' AND pid IN ({pids})"
        rows = self.run_sql(f"SELECT DISTINCT pid FROM pg_locks {condition}")[0]
        holders = {int(str(pid)) for (pid,) in rows}
        for backend in backends:
            backend.may_hold_session_locks = backend.pid in holders or not backend.idle
        return holders

    def activity(self, pid: int) -> tuple[str | None, ...]:
        """Return a backend's wait event and current statement.

        I/O waits count as running, because an endless query may be writing a temporary file.
        """
        waits = "CASE WHEN wait_event_type <> 'IO' THEN wait_event_type || ': ' || wait_event END"
        return self.run_sql(
            f"SELECT coalesce({waits}, 'running'), query FROM pg_stat_activity WHERE pid = {pid}"
        )[0][0]

    @property
    def pid(self) -> int:
        """The ID of the administrative backend, which holds the locks taken by `stop`."""
        return self._admin.pid

    def stop(self, pid: int) -> None:
        """Make the backend's next statement stop before it writes, until `resume_write`."""
        self.run_sql(f"SELECT pg_advisory_lock(7216, {pid})")
        self._stopped.add(pid)

    def resume_write(self, pid: int) -> None:
        if pid in self._stopped:
            self._stopped.remove(pid)
            self.run_sql(f"SELECT pg_advisory_unlock(7216, {pid})")

    def has_loaded(self, statements: Sequence[str]) -> bool:
        """Whether it ran these statements at the current start time, which seed rows may use."""
        return (self.statements, self._loaded_at_s) == (tuple(statements), start_s())

    def create_tables(self, statements: Sequence[str]) -> None:
        """Drop all tables and run the schema statements."""
        self.statements = ()
        if self._reference is not None:
            self._reference.close()
            self._reference = None
        self.run_sql(f"DROP SCHEMA IF EXISTS {self.schema} CASCADE; {set_clock(0, 0)}")
        try:
            self.run_sql(f"CREATE SCHEMA {self.schema}; {CREATE_CLOCK_FUNCTIONS}")
        except QueryError as error:
            raise LabkitError(
                f"Cannot create a scratch schema on {self.server.name} ({error.message}). "
                f"As an administrator, run: {self._grant_create_sql()}"
            ) from error
        for number, sql in enumerate(statements, start=1):
            self._load_statement(number, sql)
        self.run_sql(f"SET search_path = {self.schema}")  # pg_dump output clears it
        if not self._admin.idle:
            raise SchemaError("postgres()", "its statements leave a transaction open. Add COMMIT.")
        self._read_schema()
        triggers = [_STOP_TRIGGER.format(_quoted(table.name)) for table in self._tables]
        self.run_sql("; ".join([_STOP_FUNCTION, *triggers]))
        self.initial = self.current = self.read()
        self.statements, self._loaded_at_s = tuple(statements), start_s()

    def _load_statement(self, number: int, sql: str) -> None:
        statement, where = outline(sql, POSTGRESQL), f"statement {number}"
        try:
            reject_nondeterministic(statement, has_clock=True)
            text = with_clock(statement, self.schema)
            self.run_sql(self._scratch.schema_statement(text) if self._scratch else text)
        except NotModelled as error:
            reason = str(error).removeprefix(f'"{statement}": ')
            raise SchemaError(
                "postgres()", f'{where}, "{statement}", cannot be used here: {reason}'
            ) from error
        except QueryError as error:
            hint = ""
            if self._scratch and str(error).startswith("InsufficientPrivilege"):
                hint = (
                    f" With {URL}, SQL can only change Lock Lab's scratch tables. "
                    "Remove the schema name from the statement, or remove the statement."
                )
            raise SchemaError(
                "postgres()", f'{where}, "{statement}", fails: {error.message}.{hint}'
            ) from error

    def writes_automatic_timestamp(self, statement: Statement) -> bool:
        """Return whether a statement may write to a table with an automatic timestamp."""
        return statement.verb in WRITE_VERBS and bool(statement.names & self._timestamped_tables)

    def _grant_create_sql(self) -> str:
        sql = "SELECT format('GRANT CREATE ON DATABASE %I TO %I;', current_database(), user)"
        return str(self.run_sql(sql)[0][0][0])

    def _disconnect(self) -> None:
        with contextlib.suppress(LabkitError):
            self.end_sessions()
            for backend in (self._admin, *self.backends):
                backend.close()

    def end_sessions(self) -> None:
        """Cancel workers' statements, roll back their transactions and release their locks."""
        self._admin.results()  # Ctrl-C may have left unread results
        if not self._admin.idle:
            self.run_sql("ROLLBACK")
        while running := [
            backend for backend in self.backends if backend.running and backend.reply() is None
        ]:
            # Retry, because cancelling has no effect until the server has read the statement.
            self.cancel([backend.pid for backend in running])
            wait_readable(running, 0.01)
        for pid in [*self._stopped]:  # only after cancelling, so that they cannot write
            self.resume_write(pid)
        active = [
            backend
            for backend in self.backends
            if backend.may_hold_session_locks or not backend.idle
        ]
        for backend in active:
            backend.release_locks()
        for backend in active:
            backend.results()

    def read(self) -> Committed:
        """Read the committed data."""
        results = self.run_sql(
            "; ".join(
                [
                    *(
                        f"SELECT * FROM {_quoted(table.name)} ORDER BY ctid"
                        for table in self._tables
                    ),
                    *(
                        f"SELECT last_value, is_called FROM {_quoted(name)}"
                        for name in self._sequences
                    ),
                ]
            )
            or "SELECT"
        )
        tables = (
            Table(
                name,
                columns,
                keys,
                tuple((number, *row) for number, row in enumerate(rows, start=1)),
            )
            for (name, columns, _, keys), rows in zip(self._tables, results, strict=False)
        )
        counters = zip(self._sequences, results[len(self._tables) :], strict=False)
        return Committed(tuple(tables), tuple(rows[0] for _, rows in counters))

    def restore(self, committed: Committed) -> None:
        """Restore the committed data. No transaction may be open."""
        unchanged = self.current is not None and self.current.fingerprint == committed.fingerprint
        if unchanged and self._row_versions < _MAX_ROW_VERSIONS and not self._sequences:
            return
        self.current = None
        sql = [f"DELETE FROM {_quoted(table.name)}" for table in reversed(self._tables)]
        if self._row_versions >= _MAX_ROW_VERSIONS:
            names = ", ".join(_quoted(table.name) for table in self._tables)
            sql, self._row_versions = [f"TRUNCATE {names}"] if names else [], 0
        for table, layout in zip(committed.tables, self._tables, strict=True):
            if table.rows:
                sql.append(_insert(table, layout))
                self.count_row_versions(len(table.rows))
        for name, (value, called) in zip(self._sequences, committed.counters, strict=True):
            sql.append(  # `with_skipped_ids` may exceed the sequence's maximum
                f"SELECT setval(seqrelid, least({value}, seqmax), '{called}') FROM pg_sequence "
                f"WHERE seqrelid = {_literal(_quoted(name))}::regclass"
            )
        self.run_sql("; ".join(sql) or "SELECT")
        self.current = committed

    def row_at(self, table: str, ctid: str) -> str:
        """Return the name of the row at a physical location, such as "account 1"."""
        layout = next(candidate for candidate in self._tables if candidate.name == table.strip('"'))
        keys = [layout.columns[position] for position in layout.keys]
        if not keys:
            return f"a row of {table}"
        columns = ", ".join(map(_quoted, keys))
        rows = self.run_sql(f"SELECT {columns} FROM {table} WHERE ctid = '{ctid}'")[0]
        return " ".join([table, *(str(key) for row in rows for key in row)])

    def count_row_versions(self, versions: int) -> None:
        """Record newly written row versions, so that `restore` knows when to truncate."""
        self._row_versions += versions

    def _read_schema(self) -> None:
        columns, sequences, unique, timestamped = self.run_sql(_SCHEMA_QUERIES)
        self._timestamped_tables = {str(name).lower() for (name,) in timestamped}
        self.keys: dict[str, list[frozenset[str]]] = {str(name): [] for name, *_ in columns}
        for name, key in unique:
            self.keys[str(name)].append(frozenset(str(key).split(" ")))
        self._sequences = [str(name) for (name,) in sequences]
        by_table: dict[str, list[Any]] = {}
        for name, *column in columns:
            by_table.setdefault(str(name), []).append(column)
        self._tables = []
        for name, rows in by_table.items():
            keys = sorted((int(key), position) for position, (*_, key) in enumerate(rows) if key)
            writable = tuple(
                position for position, (_, generated, _) in enumerate(rows) if generated == "f"
            )
            self._tables.append(
                _Layout(
                    name,
                    tuple(column for column, *_ in rows),
                    writable,
                    tuple(position for _, position in keys),
                )
            )


def _insert(table: Table, layout: _Layout) -> str:
    columns = ", ".join(_quoted(layout.columns[position]) for position in layout.writable)
    rows = ", ".join(
        f"({', '.join(_literal(row[position + 1]) for position in layout.writable)})"
        for row in table.rows
    )
    into = f"{_quoted(table.name)} ({columns}) OVERRIDING SYSTEM VALUE"
    return f"INSERT INTO {into} VALUES {rows}"


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _literal(value: str | None) -> str:
    return "NULL" if value is None else "'" + value.replace("'", "''") + "'"


_free: list[Workspace] = []


def acquire(statements: Sequence[str]) -> Workspace:
    """Return an idle workspace with this schema, reusing a free one if possible."""
    server = database_server()
    _free[:] = [candidate for candidate in _free if candidate.server is server] or [
        Workspace(server)
    ]
    same_schema = (candidate for candidate in _free if candidate.has_loaded(statements))
    workspace = next(same_schema, _free[0])
    workspace.end_sessions()
    if not workspace.has_loaded(statements):
        workspace.create_tables(statements)
    _free.remove(workspace)
    return workspace


#: Returns a workspace to the free list.
release = partial(release_workspace, _free)
