"""The graders run on the chosen database, and say when a failure is due to that choice."""

import pytest

from lockcourse.exercises import ch01, ch05, ch08
from lockcourse.exercises.databases import SETTING
from locklab.engine.model.errors import LabkitError
from locklab.stores.mysql import installation, server

RESERVE_WITH_CASE = (
    "UPDATE products SET reserved = CASE WHEN reserved + :quantity <= stock "
    "THEN reserved + :quantity ELSE reserved END WHERE id = :id"
)
RESERVE_WITH_LIMIT = (
    "UPDATE `products` SET reserved = reserved + :quantity "
    "WHERE id = :id AND reserved + :quantity <= stock LIMIT 1"
)
REDEMPTIONS = (
    "CREATE TABLE redemptions (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, code VARCHAR(20), "
    "customer_id INT, order_id INT, UNIQUE KEY once ({}, customer_id))"
)


def cancel_unless_shipped(me):
    """Relies on MySQL, which does not count a row that is already canceled."""
    db = me.shared.db
    db.execute("BEGIN")
    sql = "UPDATE orders SET status = 'canceled' WHERE id = 42 AND status <> 'shipped'"
    if canceled := db.execute(sql).rowcount == 1:
        db.execute("UPDATE products SET stock = stock + 1 WHERE id = 1")
    db.execute("COMMIT")
    return canceled


ONLY_RIGHT_ON_MYSQL = pytest.mark.parametrize(
    ("grader", "answer", "feedback"),
    [
        (ch05.reserve_stock, RESERVE_WITH_CASE, "MySQL would report 0"),
        (ch05.reserve_stock, RESERVE_WITH_LIMIT, "PostgreSQL's dialect"),
        (ch05.once_per_customer, REDEMPTIONS.format("code"), "PostgreSQL could not create"),
        (ch08.cancel_once, cancel_unless_shipped, "MySQL would report 0"),
    ],
    ids=["CASE", "LIMIT", "UNIQUE KEY", "changed rows"],
)


@ONLY_RIGHT_ON_MYSQL
@pytest.mark.needs("mysql")
def test_correct_mysql_passes_on_mysql(grader, answer, feedback):
    mark = grader(answer, database="mysql")
    assert mark.solved, mark


@pytest.mark.slow
@ONLY_RIGHT_ON_MYSQL
def test_postgresql_names_the_difference_and_the_setting(grader, answer, feedback):
    mark = grader(answer)
    assert not mark.solved
    assert feedback in mark.sentence
    assert SETTING in mark.sentence


@pytest.mark.needs("mysql")
def test_mysql_explains_that_it_does_not_count_an_unchanged_row():
    sql = "UPDATE products SET reserved = reserved WHERE id = :id"
    assert "PostgreSQL would report 1" in ch05.reserve_stock(sql, database="mysql").sentence


def spend_with(sql, *, catches=()):
    def spend(me, customer_id, price):
        try:
            return me.shared.db.execute(sql, price, customer_id).rowcount == 1
        except catches:
            return False

    return spend


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (spend_with("UPDAT customers SET credit = ? WHERE id = ?"), "Did you mean UPDATE?"),
        (spend_with("UPDATE customers SET credit = credit - %s WHERE id = %s"), "fell to -1"),
        (spend_with("INSERT IGNORE INTO customers VALUES (?, ?)"), "in PostgreSQL's dialect"),
        (spend_with("REPLACE INTO customers VALUES (?, ?)"), 'syntax error at or near "REPLACE"'),
        (
            lambda me, *_: me.shared.db.execute("SET autocommit = 0"),
            "Start each transaction with BEGIN",
        ),
        (
            spend_with("UPDATE `customers` SET credit = ? WHERE id = ?", catches=Exception),
            "The database rejected an SQL statement",
        ),
    ],
)
def test_slips_are_named(answer, feedback):
    assert feedback in ch01.spend_credit(answer).sentence


@pytest.mark.parametrize("answer", ["", " -- to do", None])
@pytest.mark.parametrize("grader", [ch05.once_per_customer, ch05.reserve_stock, ch05.save_price])
def test_an_empty_answer_is_not_run(grader, answer):
    assert grader(answer).sentence.startswith("Pass a")


def test_a_lost_update_is_not_blamed_on_the_row_count():
    def spend(me, customer_id, price):
        db = me.shared.db
        credit = db.execute("SELECT credit FROM customers WHERE id = ?", customer_id).value
        db.execute("UPDATE customers SET credit = ? WHERE id = ?", credit - price, customer_id)
        return True

    sentence = ch01.spend_credit(spend).sentence
    assert "deducted 30" in sentence
    assert SETTING not in sentence


def test_mariadb_does_not_stand_in_for_mysql(monkeypatch):
    monkeypatch.delenv(server.URL, raising=False)
    monkeypatch.delenv(installation.PROGRAM, raising=False)
    only_mariadb = {"MariaDB": installation.Installation("mariadbd", "MariaDB", "10.11.6")}
    monkeypatch.setattr(installation, "find", only_mariadb.get)
    mark = ch05.reserve_stock(RESERVE_WITH_CASE, database="mysql")
    assert not mark.solved
    assert mark.sentence.startswith("MySQL is not available.")


def test_an_unknown_database_is_an_error():
    with pytest.raises(LabkitError, match="my_database"):
        ch05.reserve_stock(RESERVE_WITH_CASE, database="oracle")
