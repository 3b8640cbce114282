"""The checker's model of statement atomicity, compared with concurrent runs on real servers.

For each pair of programs, the checker predicts a set of outcomes. Unless its verdict is undecided,
the server must produce no other outcome under load. Every predicted outcome must also occur on the
server, either under load or when a lock forces the interleaving.
"""

import random
import sqlite3
import threading
from contextlib import closing
from functools import partial
from typing import NamedTuple

import psycopg
import pymysql
import pytest

from locklab import explore
from locklab.stores import mariadb, postgres, sqlite
from tests.locklab.stores.plain import Plain
from tests.locklab.stores.plain_mariadb import DEADLOCK, PlainMariaDB

ROUNDS = 40
SEATS = (
    "CREATE TABLE seat (nr INTEGER PRIMARY KEY, who TEXT)",
    "INSERT INTO seat VALUES (1, NULL), (2, NULL)",
)
ACCOUNT = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)",
    "INSERT INTO account VALUES (1, 100)",
)
COMMENTS = (
    "CREATE TABLE post (id INTEGER PRIMARY KEY, comments INTEGER)",
    "CREATE TABLE comment (who TEXT)",
    "INSERT INTO post VALUES (1, 0)",
)
LOCKS = ("CREATE TABLE mutex (name TEXT, who TEXT)",)
ONE_LOCK = ("CREATE TABLE mutex (name TEXT UNIQUE, who TEXT)",)
TAKEN = "SELECT count(*) FROM seat WHERE who IS NOT NULL"
TAKE = "UPDATE account SET balance = balance - 70 WHERE id = 1 AND "


class Pair(NamedTuple):
    """Two workers' statements ({me} is a worker's name), and what is read at the end.

    Attributes:
        overtaken: the databases in which it can end with rows that no order of whole statements
            gives, as labkit shows.
    """

    tables: tuple[str, ...]
    programs: tuple[tuple[str, ...], ...]
    read: str
    overtaken: set[str] = frozenset()


def both(tables, *statements, read, overtaken=()):
    return Pair(tables, (statements, statements), read, {*overtaken})


PG, NEWEST, DEFAULT = "PostgreSQL", "MariaDB, READ COMMITTED", "MariaDB, REPEATABLE READ"
PAIRS = {
    "insert where not exists": both(
        LOCKS,
        "INSERT INTO mutex SELECT 'x', '{me}' WHERE NOT EXISTS (SELECT 1 FROM mutex)",
        read="SELECT who FROM mutex ORDER BY who",
        overtaken=[PG, NEWEST],
    ),
    "insert into a unique key": both(
        ONE_LOCK, "INSERT INTO mutex VALUES ('x', '{me}')", read="SELECT who FROM mutex"
    ),
    "insert, on conflict do nothing": both(
        ONE_LOCK,
        "INSERT INTO mutex VALUES ('x', '{me}') ON CONFLICT DO NOTHING",
        read="SELECT who FROM mutex",
    ),
    "insert, on conflict update": both(
        ACCOUNT,
        "INSERT INTO account VALUES (1, 1) ON CONFLICT (id) DO UPDATE "
        "SET balance = account.balance + 1",
        read="SELECT balance FROM account",
    ),
    "at most one seat": Pair(
        SEATS,
        tuple(
            (f"UPDATE seat SET who = '{{me}}' WHERE nr = {nr} AND ({TAKEN}) < 1",) for nr in (1, 2)
        ),
        "SELECT nr, who FROM seat ORDER BY nr",
        {PG},
    ),
    "the first free seat": both(
        SEATS,
        "UPDATE seat SET who = '{me}' WHERE nr = (SELECT min(nr) FROM seat WHERE who IS NULL)",
        read="SELECT nr, who FROM seat ORDER BY nr",
        overtaken=[PG],
    ),
    "one row, guarded by itself": both(
        ACCOUNT, TAKE + "balance >= 70", read="SELECT balance FROM account"
    ),
    "one row, guarded by all rows": Pair(
        ACCOUNT,
        ((TAKE + "balance >= 70",), (TAKE + "(SELECT sum(balance) FROM account) >= 70",)),
        "SELECT balance FROM account",
        {PG},
    ),
    "a counter that is computed anew": both(
        COMMENTS,
        "INSERT INTO comment VALUES ('{me}')",
        "UPDATE post SET comments = (SELECT count(*) FROM comment) WHERE id = 1",
        read="SELECT comments FROM post",
        overtaken=[PG],
    ),
    "rows that move into and out of a condition": Pair(
        (
            "CREATE TABLE site (id INTEGER PRIMARY KEY, hits INTEGER)",
            "INSERT INTO site VALUES (1, 9), (2, 10)",
        ),
        (("UPDATE site SET hits = hits + 1",), ("DELETE FROM site WHERE hits = 10",)),
        "SELECT id, hits FROM site ORDER BY id",
        {PG},
    ),
    "a child for a row that goes": Pair(
        (
            "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
            "INSERT INTO parent VALUES (1)",
            "CREATE TABLE child (parent INTEGER, FOREIGN KEY (parent) REFERENCES parent (id))",
        ),
        (("INSERT INTO child VALUES (1)",), ("DELETE FROM parent WHERE id = 1",)),
        "SELECT (SELECT count(*) FROM parent), (SELECT count(*) FROM child)",
    ),
}


def spoken(pair):
    """Each worker's statements."""
    return {
        me: [sql.replace("{me}", me) for sql in program]
        for me, program in zip("AB", pair.programs, strict=True)
    }


def simulated(engine, pair):
    """All that can come of it, as labkit says: what each is told, and what is read at the end.

    And whether labkit says that more can.
    """
    seen = set()

    def worker(me):
        replies = []
        for sql in spoken(pair)[me.name]:
            try:
                replies.append(again_after_a_deadlock(me.shared.db, sql))
            except me.shared.db.IntegrityError:
                replies.append("refused")
        return tuple(replies)

    def note(lab):
        rows = tuple(lab.shared.db.execute(pair.read).rows)
        seen.add((lab.returned["A"], lab.returned["B"], rows))

    setup = lambda lab: setattr(lab.shared, "db", engine(*pair.tables))  # noqa: E731
    found = explore(worker, check=note, setup=setup, pauses=0)
    assert found.exact
    return seen, found.verdict == "undecided"


def again_after_a_deadlock(db, sql):
    while True:
        try:
            return db.execute(sql).rowcount
        except db.OperationalError as error:
            if error.args[0] != DEADLOCK:
                raise


def run(connection, program, error):
    replies = []
    for sql in program:
        try:
            replies.append(connection.execute(sql).rowcount)
        except error:
            replies.append("refused")
    return tuple(replies)


def fresh(connection, pair):
    """The tables as they were."""
    names = [sql.split()[2] for sql in pair.tables if sql.startswith("CREATE")]
    for sql in [
        *(f"DELETE FROM {name}" for name in reversed(names)),
        *(sql for sql in pair.tables if sql.startswith("INSERT")),
    ]:
        connection.execute(sql)


def under_load(connect, error, pair):
    """What comes of it when both really run at once, again and again."""
    seen, rng, replies = set(), random.Random(5), {}
    with closing(connect()) as admin, closing(connect()) as one, closing(connect()) as other:
        for _ in range(ROUNDS):
            fresh(admin, pair)
            start = threading.Barrier(2)

            def work(me, connection, spins, start=start):
                start.wait()
                for _ in range(spins):
                    pass
                replies[me] = run(connection, spoken(pair)[me], error)

            threads = [
                threading.Thread(target=work, args=(me, connection, rng.randrange(3_000)))
                for me, connection in (("A", one), ("B", other))
            ]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            seen.add((replies["A"], replies["B"], tuple(admin.execute(pair.read).fetchall())))
    return seen


# -- real servers ----------------------------------------------------------------------------------


def provoked(pair, server):
    """What comes of it when one of them is held up by a lock, while the other one goes on."""
    programs, seen = spoken(pair), set()
    names = [sql.split()[2] for sql in pair.tables if sql.startswith("CREATE")]
    locks = [f"SELECT 1 FROM {name} FOR UPDATE" for name in names]
    for one, other in ("AB", "BA"):
        scenes = {
            "one after the other": [(who, sql) for who in (one, other) for sql in programs[who]],
            "not yet committed": [
                (one, "BEGIN"),
                *((one, sql) for sql in programs[one]),
                *((other, sql) for sql in programs[other]),
                (one, "COMMIT"),
            ],
            "the other one has the rows": [
                (other, "BEGIN"),
                *((other, sql) for sql in locks),
                *((one, sql) for sql in programs[one]),
                *((other, sql) for sql in programs[other]),
                (other, "COMMIT"),
            ],
            "a third one has the rows": [
                ("C", "BEGIN"),
                *(("C", sql) for sql in locks),
                *((who, sql) for who in (one, other) for sql in programs[who]),
                ("C", "COMMIT"),
            ],
        }
        for scene in scenes.values():
            with server(pair.tables) as plain:
                for who, sql in scene:
                    plain.say(who, sql)
                replies = [outcome(scene, who, plain.replies()[who], programs[who]) for who in "AB"]
                plain.say("D", pair.read)
                seen.add((*replies, tuple(plain.replies()["D"][0])))
    return seen


def outcome(scene, who, answers, program):
    """What a worker's own statements were answered, without what was said to hold up others."""
    output = [sql for speaker, sql in scene if speaker == who]
    return tuple(
        "refused" if isinstance(answer, tuple) else answer
        for sql, answer in zip(output, answers, strict=True)
        if sql in program
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", PAIRS)
def test_the_checker_agrees_with_postgresql(name):
    pair = PAIRS[name]
    agree(PG, pair, postgres, Plain, psycopg.IntegrityError)


#: MySQL rejects an UPDATE with a subquery on its own table (error 1093).
READS_OWN_TABLE = {"at most one seat", "the first free seat", "one row, guarded by all rows"}


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.mariadb_only if name in READS_OWN_TABLE else ())
        for name in PAIRS
    ],
)
@pytest.mark.parametrize("database", [NEWEST, DEFAULT])
def test_the_checker_agrees_with_mariadb(name, database):
    """A deadlock victim retries its statement."""
    pair, level = in_mariadb(PAIRS[name]), database.partition(", ")[2]
    agree(
        database,
        pair,
        partial(mariadb, isolation=level),
        partial(PlainMariaDB, level=level),
        pymysql.IntegrityError,
    )


def agree(database, pair, engine, server, error):
    (possible, more), held_up = simulated(engine, pair), provoked(pair, server)
    with server(pair.tables) as plain:
        real = under_load(plain.connect, error, pair)
    assert more or real <= possible, "this really happens, and labkit does not know it"
    assert possible <= real | held_up, "labkit says that this can happen"
    rows, whole = (
        {end[-1] for end in ends} for ends in (possible, simulated(sqlite, in_sqlite(pair))[0])
    )
    assert bool(rows - whole) == (database in pair.overtaken)


#: PostgreSQL and SQLite syntax -> MariaDB syntax.
WRITTEN = {
    " TEXT": " VARCHAR(9)",
    "INSERT INTO mutex VALUES ('x', '{me}') ON CONFLICT DO NOTHING": (
        "INSERT IGNORE INTO mutex VALUES ('x', '{me}')"
    ),
    "ON CONFLICT (id) DO UPDATE SET balance = account.balance + 1": (
        "ON DUPLICATE KEY UPDATE balance = balance + 1"
    ),
}


def in_mariadb(pair):
    return _rewritten(pair, WRITTEN)


def in_sqlite(pair):
    return _rewritten(pair, {there: here for here, there in WRITTEN.items()})


def _rewritten(pair, words):
    def rewritten(sql):
        for old, new in words.items():
            sql = sql.replace(old, new)
        return sql

    programs = tuple(tuple(map(rewritten, program)) for program in pair.programs)
    return pair._replace(tables=tuple(map(rewritten, pair.tables)), programs=programs)


@pytest.mark.slow
@pytest.mark.parametrize("name", PAIRS)
def test_the_checker_agrees_with_sqlite(name, tmp_path):
    """SQLite allows one writer at a time, so every statement is atomic."""
    pair = PAIRS[name]

    def connect():
        connection = sqlite3.connect(
            tmp_path / "db", timeout=30, isolation_level=None, check_same_thread=False
        )
        for setting in ("foreign_keys = ON", "synchronous = OFF", "journal_mode = MEMORY"):
            connection.execute(f"PRAGMA {setting}")
        return connection

    with closing(connect()) as first:
        for sql in pair.tables:
            first.execute(sql)
    assert under_load(connect, sqlite3.IntegrityError, pair) <= simulated(sqlite, pair)[0]
