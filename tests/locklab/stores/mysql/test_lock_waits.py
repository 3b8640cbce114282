"""A statement counts as blocked only if it really waits, whatever the server lists meanwhile."""

import re

import pytest

from locklab import explore, replay
from locklab.engine.model.commands import Ended, Waiting
from locklab.stores import mariadb
from locklab.stores.mysql import lock_waits, tables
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
SELL = "UPDATE sale SET total = 1 WHERE id = 1"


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


def list_a_skipped_row(monkeypatch, schema, is_listed):
    """Add another session's request to the status, whenever a real wait is listed."""
    run_sql = Backend.run_sql
    request = (
        "------- TRX HAS BEEN WAITING 5 us FOR THIS LOCK TO BE GRANTED:\n"
        f"RECORD LOCKS space id 1 page no 3 n bits 8 index PRIMARY of table `{schema}`.`t`\n"
    )

    def with_request(session, sql):
        rows = run_sql(session, sql)
        if "INNODB STATUS" in str(sql) and "LOCK WAIT" in rows[0][0][2] and is_listed():
            return [[("InnoDB", "", rows[0][0][2] + request)]]
        return rows

    monkeypatch.setattr(Backend, "run_sql", with_request)


@pytest.mark.mariadb_only
def test_polling_continues_until_every_copy_of_the_schema_is_asleep(monkeypatch):
    """The copies share the server's counter. Once it has agreed, the wait is not doubted again."""
    listed = [True] * 25 + [False]
    list_a_skipped_row(monkeypatch, "labkit_0123456789ab", lambda: not listed or listed.pop(0))
    trace = after_transaction(mariadb(*ORDERS), [SELL], SELL)
    assert not listed
    assert trace.pending["B"].until == "A unlocks sale 1"


@pytest.mark.mariadb_only
def test_another_application_that_skips_rows_does_not_hide_a_wait(monkeypatch):
    list_a_skipped_row(monkeypatch, "production", lambda: True)
    trace = after_transaction(mariadb(*ORDERS), [SELL], SELL)
    assert trace.pending["B"].until == "A unlocks sale 1"


def test_a_wait_in_a_partitioned_table_is_seen():
    database = mariadb(
        "CREATE TABLE sale (id INTEGER PRIMARY KEY, total INTEGER) PARTITION BY KEY() PARTITIONS 2",
        "INSERT INTO sale VALUES (1, 0)",
    )
    assert after_transaction(database, [SELL], SELL).pending["B"].until == "A unlocks sale 1"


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


def test_a_wait_within_a_cascade_is_seen():
    """MariaDB lists this wait, but does not count it."""
    cascading = [sql.replace("shop (id)", "shop (id) ON DELETE SET NULL") for sql in ORDERS]
    held = "SELECT id FROM sale WHERE shop IS NULL FOR UPDATE"
    trace = after_transaction(mariadb(*cascading), [held], "DELETE FROM shop WHERE id = 1")
    assert trace.pending["B"].until.startswith("A unlocks")


@pytest.mark.mariadb_only
def test_an_uncounted_request_that_moves_from_row_to_row_is_never_believed(monkeypatch):
    rows, run_sql = list(range(1000, 1020)), Backend.run_sql

    def on_the_next_row(session, sql):
        result = run_sql(session, sql)
        if "INNODB STATUS" in str(sql) and "LOCK WAIT" in result[0][0][2] and rows:
            return [[("InnoDB", "", re.sub(r"(?<=heap no )\d+", str(rows.pop()), result[0][0][2]))]]
        return result

    monkeypatch.setattr(Backend, "run_sql", on_the_next_row)
    monkeypatch.setattr(lock_waits, "lists_only_real_waits", lambda *arguments: False)
    monkeypatch.setattr(tables, "_MAX_DOUBTFUL_POLLS", 5)
    trace = after_transaction(mariadb(*ORDERS), [SELL], SELL)
    assert not rows
    assert trace.pending["B"].until == "A unlocks sale 1"


@pytest.mark.timeout(120)
def test_an_alter_table_that_waits_for_a_child_table_is_undone():
    """MariaDB cannot cancel it. If its column were left behind, the next ALTER would fail."""
    workers = {
        "A": running("BEGIN", "INSERT INTO sale VALUES (2, 5, 0)", "COMMIT"),
        "B": running("ALTER TABLE shop ADD COLUMN note INTEGER"),
    }

    def has_the_sale_and_the_column(lab):
        rows = lab.shared.db.execute("SELECT note FROM shop JOIN sale ON shop = shop.id").rows
        return None if len(rows) == 2 else f"the sales are {rows}"

    result = explore(
        workers,
        setup=lambda lab: setattr(lab.shared, "db", mariadb(*ORDERS)),
        check=has_the_sale_and_the_column,
    )
    assert result.verdict == "holds within bounds"
