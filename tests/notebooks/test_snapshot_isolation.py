"""The chapters' fixes get no error 1020 with MariaDB's default, `innodb_snapshot_isolation`."""

from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any

import pytest

from lockcourse import exercises
from lockcourse.exercises import databases, returns
from locklab import explore
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import mariadb
from tests.notebooks.contents import NOTEBOOKS, code_blocks
from tests.project.source import ROOT

pytestmark = [pytest.mark.needs("mariadb"), pytest.mark.mariadb_only]
current_mariadb = partial(mariadb, innodb_snapshot_isolation=True)
SOLUTIONS = {
    code.partition("\nexercises.")[2].partition("(")[0]: code
    for path in NOTEBOOKS
    for code in code_blocks(path, "python")
    if "my_database()" in code and "BEGIN" in code
}
#: The file in notebooks/php/solutions that has the same statements.
IN_PHP = {
    "ch05.cash_in_gift_card": "05-gift-card",
    "ch05b.keep_one_card": "05b-keep-one-card",
    "ch05b.transfer_credit": "05b-transfer",
    "ch06.credit_return": "06-credit",
    "ch08.cancel_once": "08-cancel",
    "ch10.returns_webhook": "10-returns",
}


@pytest.fixture(autouse=True)
def strict_graders(monkeypatch: pytest.MonkeyPatch) -> None:
    """Turn the setting on, and do not rely on the warehouse to repeat a failed return."""
    database = replace(databases.CHOICES["mariadb"], _resource=current_mariadb)
    monkeypatch.setitem(databases.CHOICES, "mariadb", database)
    delivery = returns.Delivery(returns.Return(9001, 41, 1), expected=returns.ACCEPTED)
    monkeypatch.setattr(returns, "SCENARIOS", [returns.Scenario("A sale.", [delivery], sales=1)])


def grade(source: str) -> Any:
    names: dict[str, Any] = {"exercises": exercises, "my_database": lambda: "mariadb"}
    exec(source.replace("\nexercises.", "\nmark = exercises."), names)
    return names["mark"]


@pytest.mark.parametrize(
    "language",
    [
        pytest.param("python", marks=pytest.mark.stack("python", preferred=True)),
        pytest.param("php", marks=[pytest.mark.stack("php"), pytest.mark.needs("php")]),
    ],
)
@pytest.mark.parametrize("name", SOLUTIONS | IN_PHP)
def test_a_solution_passes(name: str, language: str) -> None:
    if language == "python":
        mark = grade(SOLUTIONS[name])
    else:
        source = (ROOT / f"notebooks/php/solutions/{IN_PHP[name]}.php").read_text("utf-8")
        mark = attrgetter(name)(exercises)(source, database="mariadb")
    assert mark.solved, mark


def test_a_return_fails_without_the_early_lock_on_its_product() -> None:
    source = SOLUTIONS["ch10.returns_webhook"].replace(' FOR UPDATE", product_id', '", product_id')
    assert "1020" in str(grade(source))


@pytest.mark.parametrize("lock_first", [True, False])
def test_chapter_05b_must_lock_the_credit_before_it_reads_the_price(lock_first: bool) -> None:
    def setup(lab: Lab) -> None:
        lab.shared.db = current_mariadb(
            "CREATE TABLE customers (id INT PRIMARY KEY) SELECT 1 AS id, 100 AS credit",
            "CREATE TABLE products AS SELECT 30 AS price",
        )

    def buy(me: Me) -> None:
        reads = ["SELECT credit FROM customers FOR UPDATE", "SELECT -price FROM products"]
        me.shared.db.execute("BEGIN")
        left = sum(me.shared.db.execute(sql).value for sql in reads[:: 1 if lock_first else -1])
        me.shared.db.execute("UPDATE customers SET credit = ?", left)
        me.shared.db.execute("COMMIT")

    def both_bought(lab: Lab) -> str | None:
        credit = lab.shared.db.execute("SELECT credit FROM customers").value
        return None if credit == 40 else f"the credit is {credit}"

    result = explore(buy, setup=setup, check=both_bought, pauses=0)
    assert ("PASSED" if lock_first else "1020") in str(result)
