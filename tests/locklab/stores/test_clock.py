"""The database's clock in Python workers, and what to write instead of whatever is refused."""

from datetime import datetime

import pytest

from locklab import LabkitError, NotModelled, explore, replay
from locklab.sql import MYSQL, POSTGRESQL, parse
from locklab.stores import postgres
from locklab.stores.mysql import dialect as mysql
from locklab.stores.postgresql import dialect as postgresql
from tests.locklab.stores.everyday import (
    MARIADB,
    PGLITE,
    POSTGRES,
    SQLITE,
    declaring,
    on,
    on_servers,
    rows,
    run,
)

LOG = "CREATE TABLE log (id INT PRIMARY KEY, at TIMESTAMP NULL DEFAULT CURRENT_TIMESTAMP)"
START = datetime(2026, 1, 1)


def seconds(text):
    return (datetime.fromisoformat(text).replace(tzinfo=None) - START).total_seconds()


def log_in_transaction(me):
    db, number = me.shared.db, " AB".index(me.name)
    me.sleep(number)
    began = datetime.now()
    db.execute("BEGIN")
    db.execute("INSERT INTO log (id) VALUES (?)", number)
    me.sleep(5)
    db.execute("COMMIT")
    return number, (began - START).total_seconds()


def check_stored_times(setup):
    """The search restores open transactions, whose rows must keep the time of their INSERT."""
    seen = set()

    def stored_when_sent(lab):
        stored = lab.shared.db.execute("SELECT id, at FROM log ORDER BY id").rows
        seen.add(tuple((number, seconds(at)) for number, at in stored))

    explore(log_in_transaction, setup=setup, check=stored_when_sent, pauses=0)
    assert seen == {((1, 1), (2, 2))}


@on_servers
def test_a_restored_transaction_keeps_its_timestamps(database):
    with declaring(database, [LOG]) as setup:
        check_stored_times(setup)


@pytest.mark.needs("postgresql")
def test_a_pooled_connection_gets_each_statements_time():
    check_stored_times(lambda lab: setattr(lab.shared, "db", postgres(LOG, pooled=2)))


@on_servers
def test_a_statement_that_waits_keeps_the_time_at_which_it_started(database):
    def hold(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("SELECT id FROM log WHERE id = 1 FOR UPDATE")
        me.sleep(9)
        me.shared.db.execute("COMMIT")

    def touch(me):
        me.sleep(2)
        me.shared.db.execute("UPDATE log SET at = NOW() WHERE id = 1")
        at, now = me.shared.db.execute("SELECT at, NOW() FROM log").fetchone()
        return seconds(at), seconds(now)

    with declaring(database, [LOG, "INSERT INTO log (id) VALUES (1)"]) as setup:
        trace = replay({"A": hold, "B": touch}, "A A t B t A B", setup=setup)
    assert trace.pending["B"].value == (2, 9)


@on_servers
def test_the_clock_survives_a_failed_transaction(database):
    def body(db, me):
        db.execute("BEGIN")
        for _ in range(3):  # a duplicate key, and then on PostgreSQL an aborted transaction
            try:
                db.execute("INSERT INTO log (id) VALUES (1)")
            except db.DatabaseError:
                me.sleep(1)
        db.execute("ROLLBACK")
        return seconds(db.execute("SELECT NOW()").value)

    assert run(database, body, [LOG]) == 2


@on(MARIADB, POSTGRES, PGLITE)
def test_the_seed_the_setup_and_the_invariant_use_the_virtual_clock(database):
    seen = []

    def check(lab):
        found = lab.shared.db.execute("SELECT at, NOW() FROM log ORDER BY id").rows
        seen[:] = [tuple(map(seconds, row)) for row in found]

    with declaring(database, [LOG, "INSERT INTO log VALUES (1, NOW())"]) as declare:

        def setup(lab):
            declare(lab)
            lab.shared.db.execute("INSERT INTO log VALUES (2, NOW())")

        replay(lambda me: me.sleep(7), "t", workers="A", setup=setup, check=check)
    assert seen == [(0, 7), (0, 7)]


@on(MARIADB)
@pytest.mark.mariadb_only
def test_a_write_through_a_view_uses_the_virtual_clock(database):
    def body(db, me):
        me.sleep(3)
        db.execute("INSERT INTO ids VALUES (1)")
        return seconds(db.execute("SELECT at FROM log").value)

    assert run(database, body, [LOG, "CREATE VIEW ids AS SELECT id FROM log"]) == 3


@on(MARIADB)
def test_a_view_that_reads_the_clock_is_refused(database):
    tables = LOG, "CREATE VIEW due AS SELECT id FROM log WHERE at < NOW()"
    with pytest.raises(NotModelled, match="Query the view's tables directly"):
        run(database, lambda db, me: db.execute("SELECT * FROM due"), tables)


@pytest.mark.parametrize("seeded", [False, True])
def test_sqlite_refuses_to_use_a_default_from_the_real_clock(seeded):
    def body(db, me, insert):
        db.execute(insert)
        return db.execute("SELECT id FROM log WHERE at < ?", datetime.now()).rows

    explicit, implicit = (
        "INSERT INTO log (id, at) VALUES (1, '2025')",
        "INSERT INTO log (id) VALUES (2)",
    )
    assert run("sqlite", lambda db, me: body(db, me, explicit), [LOG]) == [(1,)]
    assert run("sqlite", lambda db, me: db.execute(implicit).rowcount, [LOG]) == 1
    tables, insert = ([LOG, implicit], "SELECT 1") if seeded else ([LOG], implicit)
    with pytest.raises(NotModelled, match=r"uses log\.at, .* datetime\.now\(\)"):
        run("sqlite", lambda db, me: body(db, me, insert), tables)


def test_sqlite_accepts_a_default_in_parentheses():
    table = "CREATE TABLE log (id INT, at TEXT DEFAULT (datetime('now')))"
    insert = "INSERT INTO log (id) VALUES (1)"
    assert run("sqlite", lambda db, me: db.execute(insert).rowcount, [table]) == 1


@pytest.mark.parametrize(
    ("schema", "statement"),
    [
        ([], "INSERT INTO log (id) VALUES (CURRENT_TIMESTAMP)"),
        ([], 'SELECT "random"()'),
        (["CREATE VIEW dice AS SELECT random() AS n"], "SELECT n FROM dice"),
        (
            ["CREATE TRIGGER t AFTER DELETE ON log BEGIN SELECT CURRENT_TIMESTAMP; END"],
            "DELETE FROM log",
        ),
        (["CREATE TABLE t (at TEXT DEFAULT ('') CHECK (at < CURRENT_TIMESTAMP))"], "SELECT 1"),
    ],
)
def test_sqlite_refuses_such_a_function_everywhere_else(schema, statement):
    with pytest.raises(LabkitError, match=r"\(\) is nondeterministic"):
        run("sqlite", lambda db, me: db.execute(statement).rows, [LOG, *schema])


def refused(database, *cases):
    return [pytest.param(*database.values, *case, marks=database.marks) for case in cases]


ON_POSTGRESQL = (
    ("SELECT random()", "random.random()"),
    ("SELECT pg_sleep(1)", "me.sleep("),
    ("SELECT CURRENT_TIME", "now()::time"),
    ("SELECT 'now'::timestamp", "use now()"),
    ("SELECT DATE 'today'", "use now()"),
    ("SELECT now() <= 'NOW'", "use now()"),
    ("SET TIME ZONE 'Europe/Paris'", "remove it"),
    ("SET timezone = 'Europe/Paris'", "remove it"),
    ("SET NAMES 'utf8'", "remove it"),
)


@pytest.mark.parametrize(
    ("database", "sql", "advice"),
    [
        *refused(
            SQLITE,
            ("SELECT CURRENT_TIMESTAMP", "datetime.now()"),
            ("SELECT changes()", ".rowcount"),
            ("SELECT last_insert_rowid()", "RETURNING id"),
        ),
        *refused(
            MARIADB,
            ("SELECT UUID()", "me.token()"),
            ("SELECT RAND()", "random.random()"),
            ("SELECT ROW_COUNT()", ".rowcount"),
            ("SELECT SLEEP(1)", "me.sleep("),
            ("SET @a = 1", "a Python variable"),
            ("SET time_zone = '+02:00'", "remove it, because NOW()"),
            ("SET @@session.time_zone = '+02:00'", "remove it, because NOW()"),
            ("SET SESSION autocommit = 0", 'execute("BEGIN")'),
            ("SET NAMES utf8mb4", "remove it"),
        ),
        *refused(POSTGRES, *ON_POSTGRESQL),
        *refused(PGLITE, *ON_POSTGRESQL),
    ],
)
def test_a_refusal_says_what_to_write_instead(database, sql, advice):
    with pytest.raises(NotModelled) as caught:
        rows(database, sql)
    assert advice in str(caught.value)


@on(POSTGRES)
def test_the_word_now_is_still_text(database):
    assert rows(database, "SELECT 'now', 'now'::text FROM item WHERE id = 1 AND name <> 'today'")


@on(MARIADB)
def test_a_uuid_default_points_to_a_token(database):
    table = "CREATE TABLE t (id CHAR(36) DEFAULT (UUID()), a INT)"
    with pytest.raises(NotModelled, match=r"Remove the default, and pass me\.token\(\)"):
        run(database, lambda db, me: db.execute("INSERT INTO t (a) VALUES (1)"), [table])


def test_an_external_program_gets_no_advice_about_python():
    with pytest.raises(NotModelled, match="pass a value as a parameter"):
        mysql.reject_unsupported(parse("SELECT SLEEP(1)", MYSQL), external=True)
    with pytest.raises(NotModelled, match="pass a value as a parameter"):
        statement = parse("SELECT pg_sleep(1)", POSTGRESQL)
        postgresql.reject_unsupported(statement, begun=False, external=True)
