"""Accepting a refused request's rows hides no missing row, duplicate or message."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.report import HOLDS, UNDECIDED, VIOLATED
from locklab.stores import sqlite


def setup_shop(lab):
    tables = "carts", "waiting", "outbox", "ledger"
    lab.shared.db = sqlite(
        "CREATE TABLE products (id INTEGER PRIMARY KEY, stock INTEGER)",
        "INSERT INTO products VALUES (1, 1)",
        *(f"CREATE TABLE {each} (id INTEGER PRIMARY KEY, owner TEXT)" for each in tables),
    )


def check(table="carts", owner=None, has_waiting_list=False, refunds=False, accept=("leftover:*",)):
    def buy(me):
        run, name = me.shared.db.execute, owner or me.name
        if not run("SELECT stock FROM products").fetchone()[0]:
            if has_waiting_list:
                run("INSERT INTO waiting (owner) VALUES (?)", name)
            if refunds:
                me.event("effect", key="refund")
            return "sold out"
        if not run(f"SELECT id FROM {table} WHERE owner = ?", name).fetchone():
            run(f"INSERT INTO {table} (owner) VALUES (?)", name)
        is_sold = run("UPDATE products SET stock = 0 WHERE stock = 1").rowcount
        return "bought" if is_sold else "sold out"

    return explore(
        buy, setup=setup_shop, check=serializable_outcome, pauses=0, first=True, accept=accept
    )


def test_the_report_shows_the_row_that_may_be_accepted():
    result = check(accept=())
    assert result.verdict == UNDECIDED
    assert "inserted a row into carts (owner=A)" in " ".join(str(result).split())
    assert check().verdict == HOLDS


@pytest.mark.parametrize(
    "bug",
    [
        {"has_waiting_list": True},
        {"refunds": True},
        {"owner": "Ana"},
        {"table": "outbox"},
        {"table": "ledger"},
    ],
    ids=["missed waiting list", "missed refund", "double click", "email", "debit"],
)
def test_accepting_hides_no_bug(bug):
    assert check(**bug).verdict == VIOLATED
