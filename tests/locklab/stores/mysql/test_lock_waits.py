"""A statement counts as blocked only if it really waits, whatever the server lists meanwhile."""

import pytest

from locklab import replay
from locklab.engine.model.commands import Ended, Waiting
from locklab.stores import mariadb
from locklab.stores.mysql.backend import Backend

pytestmark = pytest.mark.needs("mariadb")

SEATS = (
    "CREATE TABLE seat (nr INTEGER PRIMARY KEY, price INTEGER)",
    "INSERT INTO seat VALUES " + ", ".join(f"({nr}, 9)" for nr in range(1, 501)),
)
ORDERS = (
    "CREATE TABLE shop (id INTEGER PRIMARY KEY, name VARCHAR(9), UNIQUE KEY (name))",
    "CREATE TABLE sale (id INTEGER PRIMARY KEY, shop INTEGER, total INTEGER, "
    "FOREIGN KEY (shop) REFERENCES shop (id))",
    "INSERT INTO shop VALUES (1, 'a'), (5, 'b')",
    "INSERT INTO sale VALUES (1, 1, 0)",
)


def running(*statements):
    return lambda me: [me.shared.db.execute(sql).rowcount for sql in statements]


def after_transaction(database, held, requested):
    """Replay A's open transaction, then B's statement."""
    workers = {"A": running("BEGIN", *held, "COMMIT"), "B": running(requested)}
    return replay(
        workers,
        "A " * (1 + len(held)) + "B",
        setup=lambda lab: setattr(lab.shared, "db", database),
        partial=True,
    )


def test_an_update_that_passes_over_locked_rows_is_not_blocked():
    """MariaDB lists a lock wait while it looks through a row's versions for the committed one."""
    trace = after_transaction(
        mariadb(*SEATS, isolation="READ COMMITTED"),
        ["UPDATE seat SET price = price + 1"] * 20,
        "UPDATE seat SET price = 0 WHERE price = 10",
    )
    assert trace.pending["B"] == Ended("returned", [0])


@pytest.mark.mariadb_only
def test_another_real_wait_does_not_confirm_a_listed_one(monkeypatch):
    """Other copies of the schema share the server's counter, so every listed wait must be in it."""
    run_sql, doubted = Backend.run_sql, []
    other_wait = "------- TRX HAS BEEN WAITING 5 us FOR THIS LOCK TO BE GRANTED:\nRECORD LOCKS \n"

    def with_another_wait(session, sql):
        rows = run_sql(session, sql)
        if "INNODB STATUS" in str(sql) and "LOCK WAIT" in rows[0][0][2] and len(doubted) < 25:
            doubted.append(sql)
            return [[("InnoDB", "", rows[0][0][2] + other_wait)]]
        return rows

    monkeypatch.setattr(Backend, "run_sql", with_another_wait)
    sql = "UPDATE sale SET total = 1 WHERE id = 1"
    trace = after_transaction(mariadb(*ORDERS), [sql], sql)
    assert len(doubted) == 25
    assert trace.pending["B"].until == "A unlocks sale 1"


@pytest.mark.parametrize(
    ("held", "requested"),
    [
        ("UPDATE sale SET total = 1", "SELECT total FROM sale FOR UPDATE"),
        ("DELETE FROM shop WHERE id = 5", "INSERT INTO sale VALUES (2, 5, 0)"),
        ("INSERT INTO sale VALUES (2, 5, 0)", "DELETE FROM shop WHERE id = 5"),
        ("INSERT INTO shop VALUES (2, 'c')", "INSERT INTO shop VALUES (3, 'c')"),
        ("INSERT INTO shop VALUES (2, 'c')", "UPDATE shop SET name = 'c' WHERE id = 5"),
        ("DELETE FROM shop WHERE id = 3", "INSERT INTO shop VALUES (4, 'd')"),
    ],
    ids=["row", "parent", "child", "duplicate", "index entry", "gap"],
)
def test_each_kind_of_real_wait_is_seen(held, requested):
    trace = after_transaction(mariadb(*ORDERS), [held], requested)
    assert isinstance(trace.pending["B"], Waiting)
    assert trace.pending["B"].until.startswith("A unlocks")
