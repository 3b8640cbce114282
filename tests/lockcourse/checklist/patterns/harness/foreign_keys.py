"""A reader who inserts a row for a customer and then credits them, while other requests do too."""

import re
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Any

from lockcourse.checklist.code.folders import base_language
from tests.lockcourse.checklist.patterns.harness.calls import Call
from tests.lockcourse.checklist.patterns.harness.databases import query
from tests.lockcourse.checklist.patterns.harness.rollbacks import RollbackLab
from tests.lockcourse.checklist.patterns.harness.scenario import Case

TABLES = (
    "CREATE TABLE parents (id INT PRIMARY KEY, total INT)",
    "CREATE TABLE children (parent_id INT, FOREIGN KEY (parent_id) REFERENCES parents (id))",
    "INSERT INTO parents VALUES (1, 0), (2, 0)",
)
LOCK = "SELECT total FROM parents WHERE id = 1 FOR UPDATE"
INSERT = "INSERT INTO children VALUES (1)"
UPDATE = "UPDATE parents SET total = total + 1 WHERE id = 1"
#: The comments that invite the reader's writes, besides those that `RollbackLab` fills in.
INVITATION = re.compile(r"(?:\.\.\.  )?(?:#|//) Once: record that.*")
#: The same, in listings whose only invitation is the comment about the foreign key.
ONLY_WARNED = ("pessimistic_locking/find_or_create", "unique_constraint/vote")
WARNING = re.compile(r"(?:#|//) If you also update a parent row.*")
SAVES_RESULT = re.compile(r"so save your result.*(\n +)")


class Rivals(ThreadPoolExecutor):
    """Other requests, each with a connection and a transaction."""

    def __init__(self, db: Any) -> None:
        super().__init__()
        self.db = db
        self.requests: list[Future[None]] = []

    def start(self, *statements: str) -> None:
        """Return once the request has ended, or waits for a lock."""
        connection = self.db.connect()
        [(session,)] = query(connection, self.db.session_query)

        def run() -> None:
            with connection:
                for statement in ("BEGIN", *statements, "COMMIT"):
                    query(connection, statement)

        self.requests.append(self.submit(run))
        while not wait(self.requests[-1:], 0.002).done and not self.db.is_waiting(session):
            pass

    def errors(self) -> list[str]:
        return [str(one.exception()) for one in self.requests if one.exception()]


class ForeignKeyLab(RollbackLab):
    """Makes the reader's writes at the first callback or invitation inside a transaction."""

    def __init__(self, pattern: str, case: Case, stack: str, database: str) -> None:
        super().__init__(pattern, case, stack, database)
        is_php = base_language(stack) == "php"
        write = "readersWrite($em ?? null);" if is_php else "readers_write()"
        self.sources = [INVITATION.sub(write, source) for source in self.sources]
        self.sources = [SAVES_RESULT.sub(rf"\1{write}\1", source) for source in self.sources]
        if pattern in ONLY_WARNED:
            self.sources = [WARNING.sub(write, source) for source in self.sources]
        self.refers_to_parent = False
        for statement in TABLES:
            self.sql(statement)

    def refer_to_parent(self, table: str, column: str) -> None:
        """Give one of the listing's tables a foreign key, whose index includes `column`."""
        self.refers_to_parent = True
        self.sql(
            f"ALTER TABLE {table} ADD parent_id INT DEFAULT 1 INVISIBLE,"
            f" ADD INDEX (parent_id, {column}), ADD FOREIGN KEY (parent_id) REFERENCES parents (id)"
        )

    def contend(self, lock_at: str) -> list[str]:
        """Return all errors. The reader locks at "this transaction", "your own writes" or ""."""
        self.lock_at, self.has_written, self.errors = lock_at, False, []
        self.sql("DELETE FROM children")
        self.sql("UPDATE parents SET total = 0")
        with Rivals(self.db) as self.rivals:
            self.intercept(self._call)
        assert self.has_written, "The scenario reached no place for the reader's writes."
        for runtime in self.runtimes.values():  # A failure may have closed the entity manager.
            runtime.disconnect()
        return self.errors + self.rivals.errors()

    def _call(self, call: Call) -> object:
        runtime, gate = call.worker.runtime, call.worker.gate
        statements = [""]

        def before_step(kind: str, text: str) -> None:
            previous = statements[-1]
            statements.append(text)
            if previous == "BEGIN" and self.lock_at == "this transaction":
                runtime.sql(LOCK)
            if text.startswith("INSERT INTO caller_data"):
                self._write(runtime)

        def with_writes(callback: Any) -> Any:
            def run(*arguments: object, **options: object) -> object:
                if runtime.in_transaction():
                    self._write(runtime)
                return callback(*arguments, **options)

            return run

        call.worker.gate = before_step
        try:
            return call([with_writes(one) if callable(one) else one for one in call.arguments])
        finally:
            call.worker.gate = gate
            if self.has_written:
                runtime.sql("SELECT 1")  # PDO learns of a rollback only from the next reply.
                self.stop()

    def _write(self, runtime: Any) -> None:
        """One rival arrives just before the reader's writes, and another between them."""
        if self.has_written:
            return
        self.has_written = True
        is_late = self.refers_to_parent and self.lock_at != "this transaction"
        listings_write = INSERT if is_late else "INSERT INTO children VALUES (NULL)"
        rival = [listings_write, *([LOCK] if self.lock_at else []), INSERT, UPDATE]
        try:
            self.rivals.start(*rival)
            if self.lock_at == "your own writes":
                runtime.sql(LOCK)
            runtime.sql(INSERT)
            self.rivals.start(*rival)
            runtime.sql(UPDATE)
        except Exception as error:
            self.errors.append(str(error))
            raise
