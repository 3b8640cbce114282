"""A model may use '0000-00-00' if its declaration does. Any other keeps strict mode's errors."""

import pytest

from locklab import explore, replay, simulate
from locklab.sql import MYSQL
from locklab.stores import mariadb, mysql
from locklab.stores.mysql import zero_dates
from locklab.stores.mysql.zero_dates import zero_date_settings
from locklab.stores.sql_commands import command
from locklab.stores.sql_script import extract_statements

ZERO = "0000-00-00 00:00:00"
TABLE = f"""CREATE TABLE `wp_coupons` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `code` varchar(8) NOT NULL DEFAULT '',
  `used_at` datetime NOT NULL DEFAULT '{ZERO}',
  PRIMARY KEY (`id`),
  KEY `used_at` (`used_at`)
) ENGINE=InnoDB"""
SEED = "INSERT INTO wp_coupons (code) VALUES ('first')"
on_mysql = pytest.mark.needs("mysql")


def using(database):
    return lambda lab: setattr(lab.shared, "db", database)


@pytest.mark.parametrize(
    ("statements", "allowed"),
    [
        ([TABLE], True),
        (["CREATE TABLE t (d DATE)", "INSERT INTO t VALUES ('2026-01-01'), ('0000-00-00')"], True),
        (["CREATE TABLE t (d DATE) -- never '0000-00-00'"], False),
        (["""CREATE TABLE t (d DATE COMMENT 'was "0000-00-00"')"""], False),
        (["DELETE FROM t WHERE CAST(d AS CHAR) = '0000-00-00'"], False),
        (extract_statements(TABLE, "schema.sql"), False),
    ],
    ids=["default", "row", "comment", "column comment", "search", "file"],
)
def test_only_a_declared_zero_date_changes_the_mode(statements, allowed):
    assert bool(zero_date_settings(statements)) == allowed


@pytest.mark.needs("mariadb")
def test_a_load_looks_for_zero_dates_once(monkeypatch):
    examined = []
    monkeypatch.setattr(zero_dates, "_stores_zero_date", examined.append)
    database = mariadb("CREATE TABLE examined_once (d DATE)")
    replay(lambda me: None, "", setup=using(database))
    assert len(examined) == 1


@pytest.mark.parametrize(
    "product",
    [
        pytest.param(mysql, marks=on_mysql),
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    ],
)
def test_a_race_on_a_zero_date_is_found_and_its_fix_passes(product):
    def redeem(clause):
        def worker(me):
            db = me.shared.db
            db.execute("BEGIN")
            if db.execute(f"SELECT used_at FROM wp_coupons WHERE id = 1 {clause}").value == ZERO:
                db.execute("UPDATE wp_coupons SET used_at = NOW() WHERE id = 1")
                db.execute("INSERT INTO wp_coupons (code) SELECT 'reward'")
            db.execute("COMMIT")

        return worker

    def one_reward(lab):
        sql = "SELECT COUNT(*) FROM wp_coupons WHERE used_at = ?"
        rewards = lab.shared.db.execute(sql, ZERO).value
        return None if rewards == 1 else f"{rewards} rewards"

    setup = using(product(TABLE, SEED))
    assert explore(redeem(""), setup=setup, check=one_reward).counterexample.reason == "2 rewards"
    assert (
        explore(redeem("FOR UPDATE"), setup=setup, check=one_reward).verdict
        == "holds within bounds"
    )


@on_mysql
@pytest.mark.usefixtures("every_statement_runs")
def test_a_restored_transaction_still_accepts_a_zero_date():
    store = mysql(TABLE).store()

    def send(sql):
        return store.execute(command(sql, (), "A1", "db", dialect=MYSQL), 0)

    send("BEGIN")
    send(SEED)
    inserted = store.snapshot()
    store._disable_pool()  # so that the history has to be replayed
    send("ROLLBACK")
    store.restore(inserted)
    assert ZERO.encode() in send("SELECT used_at FROM wp_coupons")
    store.close()


@on_mysql
def test_other_errors_remain_and_the_next_model_is_strict_again():
    def errors(table):
        def worker(me):
            codes = []
            for change in (
                f"used_at = '{ZERO}'",
                "used_at = '2026-00-01'",
                "code = 'far too long'",
            ):
                try:
                    me.shared.db.execute(f"UPDATE wp_coupons SET {change}")
                except me.shared.db.Error as error:
                    codes.append(error.args[0])
            return codes

        database = mysql(table, SEED)
        codes = simulate(worker, workers="A", setup=using(database)).pending["A"].value
        database._store.close()  # The next model gets the same connections.
        return codes

    assert errors(TABLE) == [1292, 1406]
    assert errors(TABLE.replace(ZERO, "2000-01-01 00:00:00")) == [1292, 1292, 1406]
    assert errors(TABLE) == [1292, 1406]
