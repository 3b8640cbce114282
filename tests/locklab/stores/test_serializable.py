"""The serializability check on MariaDB and PostgreSQL."""

import pytest

from locklab import explore, serializable
from locklab.stores import mariadb, postgres


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("database", [mariadb, postgres])
@pytest.mark.parametrize(("begin", "found"), [([], (4, 6)), (["BEGIN"], (40, 50))])
def test_overwriting_with_an_equal_value_is_a_lost_update(database, begin, found):
    """Both workers write 70. The second write leaves the row unchanged, but it still conflicts."""

    def takes(me):
        for sql in begin:
            me.shared.bank.execute(sql)
        left = me.shared.bank.execute("SELECT balance FROM account").value - 30
        me.shared.bank.execute("UPDATE account SET balance = ? WHERE id = 1", left)
        for _ in begin:
            me.shared.bank.execute("COMMIT")

    def bank(lab):
        lab.shared.bank = database(
            "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)",
            "INSERT INTO account VALUES (1, 100)",
        )

    explored = explore(takes, check=serializable, setup=bank)
    assert (explored.violating, explored.schedules) == found


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("database", "numbers"),
    [(mariadb, "INT PRIMARY KEY AUTO_INCREMENT"), (postgres, "SERIAL PRIMARY KEY")],
)
@pytest.mark.mariadb_only  # MySQL has no RETURNING
def test_generated_ids_are_ignored_but_explicit_ids_are_compared(database, numbers):
    """The worker that gets the first ID need not finish first."""

    def tables(lab):
        lab.shared.shop = database(
            f"CREATE TABLE bill (id {numbers}, who VARCHAR(9))",
            "CREATE TABLE line (bill INT PRIMARY KEY, who VARCHAR(9))",
        )

    def orders(me):
        sql = "INSERT INTO bill (who) VALUES (?) RETURNING id"
        number = me.shared.shop.execute(sql, me.name).value
        me.shared.shop.execute("INSERT INTO line VALUES (?, ?)", number, me.name)
        me.redis.rpush("done", me.name)

    def sits(me):
        me.redis.rpush("basket", "AB".index(me.name) + 1)
        seat = int(me.redis.rpop("basket"))
        me.shared.shop.execute("INSERT INTO bill (id, who) VALUES (?, ?)", seat, me.name)

    bounds = {"check": serializable, "setup": tables, "pauses": 0}
    assert explore(orders, **bounds).verdict == "holds within bounds"
    found = explore(sits, **bounds).counterexample
    assert "row 1 of shop.bill contains who B at the end, but would contain who A" in found.reason
