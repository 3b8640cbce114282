"""Reports on a join name the table that changes, and give advice that leads to a verdict."""

import pytest

from locklab import explore, replay, serializable
from locklab.command.report.diagnosis import diagnose
from locklab.stores import mariadb

pytestmark = pytest.mark.needs("mariadb")
JOIN = "wallets w JOIN customers c ON c.wallet_id = w.id"
READ = f"SELECT w.points FROM {JOIN} WHERE c.id = 1"


def shop(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE customers (id INT PRIMARY KEY, wallet_id INT)",
        "CREATE TABLE wallets (id INT PRIMARY KEY, points INT)",
        "CREATE TABLE receipts (id CHAR(1) PRIMARY KEY, points INT)",
        "INSERT INTO customers VALUES (1, 1)",
        "INSERT INTO wallets VALUES (1, 100)",
        "INSERT INTO receipts VALUES ('A', 0), ('B', 0)",
    )


def add_points(me, *queries):
    for query in queries:
        points = me.shared.db.execute(query).value + 10
    me.shared.db.execute(f"UPDATE {JOIN} SET w.points = {points} WHERE c.id = 1")
    return points


def test_the_cause_is_not_a_table_that_is_only_joined():
    def worker(me):
        points = add_points(me, READ)
        me.shared.db.execute(f"UPDATE receipts SET points = {points} WHERE id = '{me.name}'")

    trace = replay(worker, "A B B B A A", setup=shop, check=serializable.ignoring("wallets"))
    assert "receipts" in str(trace.broken)
    assert diagnose(trace).explanation.startswith('A read "wallets"')


def test_a_locking_join_gets_a_verdict_once_it_is_split():
    def check(*queries):
        def worker(me):
            me.shared.db.execute("BEGIN")
            add_points(me, *(f"{query} FOR UPDATE" for query in queries))
            me.shared.db.execute("COMMIT")

        return explore(worker, setup=shop, check=serializable)

    report = " ".join(str(check(READ)).split())
    assert "split the locking join" in report and "<its key> FOR UPDATE" not in report
    customer = "SELECT wallet_id FROM customers WHERE id = 1"
    wallet = "SELECT points FROM wallets WHERE id = 1"
    assert check(customer, wallet).verdict == "holds within bounds"
