"""Direct PostgreSQL sessions through psycopg, with one thread each and the server's own timeouts.

Statements bypass the checker, so the results are an independent reference for it.
"""

import os
import socket
import time
from concurrent.futures import Future, ThreadPoolExecutor

import psycopg
from psycopg.pq import TransactionStatus

from locklab.stores.postgresql.server import database_server

SOON_S = 60.0


class Plain:
    """Sessions by name, on tables of their own."""

    def __init__(self, tables: tuple[str, ...]) -> None:
        self._tables = tables
        self._admin = self.connect()
        self._sessions: dict[str, tuple[psycopg.Connection, ThreadPoolExecutor]] = {}
        self.output: dict[str, list[Future]] = {}

    def connect(self) -> psycopg.Connection:
        connection = psycopg.connect(database_server().url, autocommit=True)
        connection.execute("SET search_path = plain")
        return connection

    def __enter__(self) -> Plain:
        self._admin.execute("DROP SCHEMA IF EXISTS plain CASCADE")
        self._admin.execute("CREATE SCHEMA plain")
        for statement in self._tables:
            self._admin.execute(statement)
        return self

    def __exit__(self, *_: object) -> None:
        for connection, thread in self._sessions.values():
            connection.cancel()
            thread.shutdown()
            connection.close()
        self._admin.close()

    def say(self, who: str, sql: str) -> None:
        """Return when the statement has its answer, or waits."""
        if who not in self._sessions:
            self._sessions[who] = self.connect(), ThreadPoolExecutor(1)
        connection, thread = self._sessions[who]
        # Only the last session to block checks for a deadlock, so the victim is deterministic.
        last = any(not output[-1].done() for output in self.output.values())
        answer = thread.submit(outcome, connection, sql, last)
        self.output.setdefault(who, []).append(answer)
        self.settle()

    def settle(self) -> None:
        """Until every statement has its answer, or waits for one that does nothing."""
        deadline = time.monotonic() + SOON_S
        while True:
            pids = {self._pid(who) for who, output in self.output.items() if not output[-1].done()}
            waits = [
                {*self._admin.execute("SELECT pg_blocking_pids(%s)", (pid,)).fetchone()[0]}
                for pid in pids
            ]
            circle = len(pids) > 1 and all(pids & others for others in waits)
            if all(waits) and not circle:  # the server is about to break a cycle
                return
            assert time.monotonic() < deadline, "it takes too long"

    def _pid(self, who: str) -> int:
        return self._sessions[who][0].pgconn.backend_pid

    def pass_time(self) -> None:
        """Until a time-out of the server has ended every wait."""
        for output in self.output.values():
            output[-1].result(SOON_S)

    def hang_up(self, who: str) -> None:
        """The client is gone, without a word to the server."""
        with socket.socket(fileno=os.dup(self._sessions[who][0].pgconn.socket)) as line:
            line.shutdown(socket.SHUT_RDWR)

    def terminate(self, who: str) -> None:
        self._admin.execute("SELECT pg_terminate_backend(%s, 5000)", (self._pid(who),))

    def rows_become(self, sql: str, rows: list) -> bool:
        deadline = time.monotonic() + SOON_S
        while self._admin.execute(sql).fetchall() != rows and time.monotonic() < deadline:
            time.sleep(0.001)
        return bool(self._admin.execute(sql).fetchall() == rows)

    def replies(self) -> dict[str, list[object]]:
        return {
            who: [answer.result() if answer.done() else "waits" for answer in output]
            for who, output in self.output.items()
        }


def outcome(connection, sql: str, last: bool) -> object:
    """Rows, or how many were changed, or the error: class, SQLSTATE, the first line."""
    try:
        if connection.info.transaction_status != TransactionStatus.INERROR:
            connection.execute(f"SET deadlock_timeout = '{'1ms' if last else '1h'}'")
        cursor = connection.execute(sql)
        return cursor.fetchall() if cursor.description else cursor.rowcount
    except psycopg.Error as error:
        return type(error).__name__, error.sqlstate, str(error).split("\n")[0]
