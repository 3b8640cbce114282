"""A check of one table that lets a worker write another is diagnosed as check-then-act."""

from functools import partial

import pytest

from locklab import explore, replay, serializable, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.terminal import Style
from locklab.command.result import render_replay
from locklab.engine.report import HOLDS
from locklab.stores import mariadb, sqlite

DELETE = "DELETE FROM basket WHERE user = 1"
MARK = "UPDATE basket SET bought = 1 WHERE user = 1 AND bought = 0"


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE basket (id INTEGER PRIMARY KEY, user INT, item INT, bought INT)",
        "INSERT INTO basket VALUES (1, 1, 70, 0)",
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, item INT)",
    )


def basket_of(me):
    return me.shared.db.execute("SELECT id, item FROM basket WHERE user = 1 AND bought = 0").rows


def buy(me, claim):
    if lines := basket_of(me):
        me.shared.db.execute("INSERT INTO orders (item) VALUES (?)", lines[0][1])
        me.shared.db.execute(claim)
    me.redis.set(f"session:{me.name}", "a:0:{}", ex=60)


@pytest.mark.parametrize(
    ("claim", "advice"), [(DELETE, Advice.PARENT_LOCK), (MARK, Advice.CHECK_ROW_COUNT)]
)
def test_one_basket_that_becomes_two_orders(claim, advice):
    trace = replay(partial(buy, claim=claim), "A B B B B A A A", setup=shop, check=serializable)
    found, text = diagnose(trace), render_replay(trace).text(Style())
    assert (found.anomaly, found.advice) == ("check-then-act", advice)
    assert found.explanation == (
        'A read "basket" (step 1) without seeing B\'s write (step 4), and then acted on the '
        f"outdated result (step 6). Its own {claim.split()[0]} (step 7) came too late to stop it."
    )
    assert text.count("INSERT INTO orders") == 2 and "SET session" not in text


@pytest.mark.parametrize("value", ["'new'", "total + 1"], ids=["only results", "data too"])
def test_a_token_that_is_used_twice_is_blamed_instead_of_the_row_that_both_write(value):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE users (id INTEGER PRIMARY KEY, total)",
            "CREATE TABLE tokens (user INTEGER PRIMARY KEY)",
            "INSERT INTO users VALUES (1, 0)",
            "INSERT INTO tokens VALUES (1)",
        )

    def redeem(me):
        me.shared.db.execute("SELECT * FROM users WHERE id = 1")
        if not me.shared.db.execute("SELECT * FROM tokens WHERE user = 1").rows:
            return "refused"
        me.shared.db.execute(f"UPDATE users SET total = {value} WHERE id = 1")
        me.shared.db.execute("DELETE FROM tokens WHERE user = 1")
        return "done"

    found = diagnose(replay(redeem, "A A B B B B A A", setup=setup, check=serializable_outcome))
    assert found.explanation == (
        'A read "tokens" (step 2) without seeing B\'s write (step 6), and then acted on the '
        "outdated result (step 7). Its own DELETE (step 8) came too late to stop it."
    )


def test_the_headline_names_an_extra_job():
    job = '"displayName":"App\\\\Jobs\\\\Ship"'
    payload = f'{{"uuid":"{"u" * 36}",{job},"data":"{"d" * 99}"}}'

    def worker(me):
        if basket_of(me):
            me.shared.db.execute("INSERT INTO orders (item) VALUES (?)", payload)
            me.shared.db.execute(DELETE)

    trace = replay(worker, "A B B B A A", setup=shop, check=serializable)
    assert f"contains item ...{job}... at the end" in str(trace.violation)


@pytest.mark.needs("mariadb")
def test_locking_the_user_fixes_it_and_keeps_the_rows_that_the_work_copies():
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE users (id INT PRIMARY KEY)",
            "INSERT INTO users VALUES (1)",
            "CREATE TABLE basket (id INT PRIMARY KEY, item INT)",
            "INSERT INTO basket VALUES (1, 70)",
            "CREATE TABLE orders (id INT PRIMARY KEY AUTO_INCREMENT, item INT)",
        )

    def fixed(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        sql("SELECT id FROM users WHERE id = 1 FOR UPDATE")
        if lines := sql("SELECT id, item FROM basket").rows:
            sql("INSERT INTO orders (item) SELECT item FROM basket")
            sql(f"DELETE FROM basket WHERE id = {lines[0][0]}")
        sql("COMMIT")
        assert sql("SELECT SUM(item) FROM orders").value == 70

    assert explore(fixed, setup=setup, check=serializable).verdict == HOLDS


@pytest.mark.parametrize(
    ("in_sql", "advice"), [(True, Advice.PARENT_LOCK), (False, Advice.CHECKLIST)]
)
def test_a_worker_that_finds_nothing_left_to_delete(in_sql, advice):
    def worker(me):
        if basket_of(me):
            me.shared.db.execute("INSERT INTO orders (item) VALUES (70)")
            if not in_sql:
                me.redis.incr("sold")
            for (line,) in me.shared.db.execute("SELECT id FROM basket").rows:
                me.shared.db.execute("DELETE FROM basket WHERE id = ?", line)

    schedule = "A B B B B A A" if in_sql else "A B B B B B A A A"
    found = diagnose(replay(worker, schedule, setup=shop, check=serializable))
    assert (found.anomaly, found.advice) == ("check-then-act", advice)
    assert found.explanation.startswith('A read "basket" (step 1)')


def test_a_use_that_is_recorded_after_the_work():
    def worker(me):
        if not me.shared.db.execute("SELECT 1 FROM basket WHERE id = 2").rows:
            me.shared.db.execute("INSERT INTO orders (item) VALUES (70)")
            me.shared.db.execute("INSERT OR IGNORE INTO basket (id) VALUES (2)")

    found = diagnose(replay(worker, "A B B B A A", setup=shop, check=serializable))
    assert (found.anomaly, found.advice) == ("check-then-act", Advice.IDEMPOTENT_CONSUMER)
