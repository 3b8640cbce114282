"""Direct MariaDB sessions through PyMySQL, with one thread each, that bypass the checker."""

import re
import time
from concurrent.futures import Future, ThreadPoolExecutor
from types import SimpleNamespace

import pymysql

from locklab.stores.mysql.lock_waits import lists_only_real_waits
from locklab.stores.mysql.server import server_for

SOON_S = 60.0
DEADLOCK = 1213


def waiting_connections(query) -> set[int]:
    """The connections that wait for a row lock. `query` runs SQL and returns its rows."""
    if "MariaDB" in query("SELECT VERSION()")[0][0]:
        status = query("SHOW ENGINE INNODB STATUS")[0][2]
        if not lists_only_real_waits(status, query):
            return set()
        transactions = status.split("---TRANSACTION")[1:]
        return {
            int(re.search(r"thread id (\d+),", text)[1])
            for text in transactions
            if "LOCK WAIT" in text
        }
    waits = query(
        "SELECT processlist_id, requesting_engine_transaction_id, blocking_engine_transaction_id "
        "FROM performance_schema.data_lock_waits "
        "JOIN performance_schema.threads ON thread_id = requesting_thread_id"
    )
    # MySQL resolves deadlocks in the background, so a mutual wait is about to end.
    edges = {(waiter, holder) for _, waiter, holder in waits}
    return {pid for pid, waiter, holder in waits if (holder, waiter) not in edges}


class Session:
    """A connection that is used as those of psycopg and sqlite3 are."""

    def __init__(self, level: str, product: str, retry: bool) -> None:
        self._retry = retry
        self._connection = server_for(product).connect()
        self.pid = self._connection.thread_id()
        self.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")

    def execute(self, sql: str) -> SimpleNamespace:
        """Run a statement, and optionally retry it after a deadlock."""
        with self._connection.cursor() as cursor:
            while True:
                try:
                    cursor.execute(sql)
                except pymysql.OperationalError as error:
                    if error.args[0] != DEADLOCK or not self._retry:
                        raise
                else:
                    break
            rows = list(cursor.fetchall())
            return SimpleNamespace(
                rowcount=cursor.rowcount,
                fetchall=lambda: rows,
                rows=rows,
                description=cursor.description,
            )

    def close(self) -> None:
        self._connection.close()


class PlainMariaDB:
    """Sessions by name, on tables of their own."""

    def __init__(
        self, tables: tuple[str, ...], level: str, product: str = "MariaDB", retry: bool = True
    ) -> None:
        self._tables, self._options = tables, (level, product, retry)
        self._admin = Session(*self._options)
        self._sessions: dict[str, tuple[Session, ThreadPoolExecutor]] = {}
        self._output: dict[str, list[Future]] = {}

    def connect(self) -> Session:
        session = Session(*self._options)
        session.execute("USE plain")
        return session

    def __enter__(self) -> PlainMariaDB:
        self._admin.execute("DROP DATABASE IF EXISTS plain")
        self._admin.execute("CREATE DATABASE plain")
        self._admin.execute("USE plain")
        for statement in self._tables:
            self._admin.execute(statement)
        return self

    def __exit__(self, *_: object) -> None:
        for session, thread in self._sessions.values():
            thread.shutdown()
            session.close()
        self._admin.close()

    def say(self, who: str, sql: str) -> None:
        """Return when the statement has its answer, or waits."""
        if who not in self._sessions:
            self._sessions[who] = self.connect(), ThreadPoolExecutor(1)
        session, thread = self._sessions[who]
        self._output.setdefault(who, []).append(thread.submit(outcome, session, sql))
        self.settle()

    def settle(self) -> None:
        """Until every statement has its answer, or waits for one that does nothing."""
        deadline = time.monotonic() + SOON_S
        while True:
            busy = {
                self._sessions[who][0].pid
                for who, output in self._output.items()
                if not output[-1].done()
            }
            if busy <= waiting_connections(lambda sql: self._admin.execute(sql).rows):
                return
            assert time.monotonic() < deadline, "it takes too long"

    def replies(self) -> dict[str, list[object]]:
        return {
            who: [answer.result() if answer.done() else "waits" for answer in output]
            for who, output in self._output.items()
        }


def outcome(session: Session, sql: str) -> object:
    """Rows, or how many were changed, or the error."""
    try:
        found = session.execute(sql)
    except pymysql.Error as error:
        return error.args
    return found.rows if found.description else found.rowcount
