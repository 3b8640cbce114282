"""A reference explorer for MariaDB that runs each schedule of two programs from the start.

It sends its statements through PyMySQL directly, as an independent check of the checker's counts.
"""

import select

import pymysql
from pymysql.constants import COMMAND

from locklab.stores.mysql.server import mariadb_server
from tests.locklab.stores.plain_mariadb import waiting_connections

TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
    "INSERT INTO account VALUES (1, 100), (2, 100), (5, 100)",
)
SQL = {
    "begin": "BEGIN",
    "commit": "COMMIT",
    "rollback": "ROLLBACK",
    "take": "UPDATE account SET balance = balance - 30 WHERE id = {}",
    "lock": "SELECT balance FROM account WHERE id = {} FOR UPDATE",
    "share": "SELECT balance FROM account WHERE id = {} LOCK IN SHARE MODE",
    "read": "SELECT balance FROM account WHERE id = {}",
    "sum": "SELECT CAST(sum(balance) AS SIGNED) FROM account",
    "new": "INSERT IGNORE INTO account VALUES ({}, 5)",
    "more": "INSERT INTO account VALUES ({}, 5) ON DUPLICATE KEY UPDATE balance = balance + 1",
    "named": "SELECT GET_LOCK('k', 1000)",
    "free": "SELECT RELEASE_LOCK('k')",
}
ROWS = [
    ("take", 1),
    ("take", 2),
    ("take", 5),
    ("lock", 1),
    ("lock", 3),
    ("share", 1),
    ("read", 1),
    ("read", 2),
    ("sum",),
    ("new", 3),
    ("new", 4),
    ("more", 1),
    ("named",),
    ("free",),
]


def program(rng, most=3):
    """A few statements, mostly in a transaction."""
    some = rng.choices(ROWS, k=rng.randint(1, most))
    if rng.random() < 0.15:
        return some
    return [("begin",), *some, rng.choice([("commit",), ("commit",), ("rollback",)])]


class Circle(Exception):
    """A row and a named lock: each session waits for the other's. No server sees this."""


class FromScratch:
    """Runs schedules on a database of its own.

    Args:
        level: the isolation of both sessions.
    """

    def __init__(self, level, snapshot_isolation=False):
        self._admin = mariadb_server().connect()
        self._ask("CREATE DATABASE IF NOT EXISTS from_scratch")
        self._ask("USE from_scratch")
        self._ask("DROP TABLE IF EXISTS account")
        self._ask(TABLES[0])
        self._sessions = [mariadb_server().connect(database="from_scratch") for _ in "AB"]
        for session in self._sessions:
            session.query(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            if self._ask("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'"):
                session.query(f"SET innodb_snapshot_isolation = {snapshot_isolation:d}")

    def close(self):
        for session in (self._admin, *self._sessions):
            session.close()

    def _ask(self, sql):
        with self._admin.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchall()

    def _waits(self, pid):
        if pid in waiting_connections(self._ask):
            return True
        state = self._ask(f"SELECT state FROM information_schema.processlist WHERE id = {pid}")
        return state == (("User lock",),) and self._ask("SELECT IS_USED_LOCK('k')") != ((None,),)

    def schedules(self, programs):
        """How many there are, and all that can come of them."""
        todo, count, seen = [[]], 0, set()
        while todo:
            choices = todo.pop()
            points, end = self._one(programs, choices)
            count += 1
            seen.add(end)
            took = choices + [ready[0] for ready in points[len(choices) :]]
            todo += [
                took[:place] + [other]
                for place in range(len(choices), len(points))
                for other in points[place]
                if other != took[place]
            ]
        return count, seen

    def _one(self, programs, choices):
        """One schedule: these choices, and then always the first who can."""
        self._ask("TRUNCATE account")
        self._ask(TABLES[1])
        at, busy, replies, points = [0, 0], [False, False], [[], []], []
        while ready := [n for n in (0, 1) if not busy[n] and at[n] < len(programs[n])]:
            pick = choices[len(points)] if len(points) < len(choices) else ready[0]
            points.append(ready)
            kind, *row = programs[pick][at[pick]]
            self._sessions[pick]._execute_command(COMMAND.COM_QUERY, SQL[kind].format(*row))
            at[pick], busy[pick] = at[pick] + 1, True
            self._settle(busy, replies, [at[n] == len(programs[n]) for n in (0, 1)])
        if any(busy):
            self._interrupt(busy)
            raise Circle
        rows = self._ask("SELECT * FROM account ORDER BY id")
        return points, (rows, *map(str, replies))

    def _interrupt(self, busy):
        for session in [one for one, waits in zip(self._sessions, busy, strict=True) if waits]:
            self._ask(f"KILL QUERY {session.thread_id()}")
            _answer(session)
        for session in self._sessions:
            session.query("ROLLBACK")
            session.query("DO RELEASE_ALL_LOCKS()")

    def _settle(self, busy, replies, last):
        """Until everybody has an answer, or waits. Who has the last one goes."""
        while any(busy):
            running = {self._sessions[n]._sock: n for n in (0, 1) if busy[n]}
            ready = select.select([*running], [], [], 0.001)[0]
            for n in sorted(running[socket] for socket in ready):
                replies[n].append(_answer(self._sessions[n]))
                busy[n] = False
                if last[n]:
                    for sql in ("ROLLBACK", "DO RELEASE_ALL_LOCKS()"):
                        self._sessions[n].query(sql)
            pids = [self._sessions[n].thread_id() for n in running.values()]
            if not ready and all(map(self._waits, pids)):
                return


def _answer(session):
    try:
        session._read_query_result()
    except pymysql.Error as error:
        return error.args[0]
    found = session._result
    return [tuple(row) for row in found.rows] if found.description else found.affected_rows
