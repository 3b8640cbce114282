"""The store-credit exercise in chapter 01."""

import pytest

from lockcourse.exercises.ch01 import spend_credit
from locklab.drawing.timeline import timeline


def update(where="id = {id} AND credit >= {price}", *, ignore_count=False):
    def spend(me, customer_id, price):
        condition = where.format(id=customer_id, price=price)
        sql = f"UPDATE customers SET credit = credit - {price} WHERE {condition}"
        return me.shared.db.execute(sql).rowcount > 0 or ignore_count

    return spend


def transaction(locking, *, always_commit=True):
    def spend(me, customer_id, price):
        db = me.shared.db
        db.execute("START TRANSACTION")
        credit = db.execute(
            f"SELECT credit FROM customers WHERE id = {customer_id} {locking}"
        ).value
        if credit >= price:
            db.execute(f"UPDATE customers SET credit = {credit - price} WHERE id = {customer_id}")
        if credit >= price or always_commit:
            db.execute("COMMIT")
        return credit >= price

    return spend


def subtract_then_refund(me, customer_id, price):
    sql = "UPDATE customers SET credit = credit - ? WHERE id = ? RETURNING credit"
    if me.shared.db.execute(sql, price, customer_id).value >= 0:
        return True
    me.shared.db.execute(sql, -price, customer_id)
    return False


@pytest.mark.slow
def test_a_safe_answer_passes():
    mark = spend_credit(transaction("FOR UPDATE"))
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (lambda *_: None, "returned None"),
        (lambda *_: False, "is enough"),
        (lambda me, *_: me.redis.setnx("lock", 1), "uses Redis"),
        (update(ignore_count=True), "returned True although it changed 0 rows"),
        (update("id = {id} AND credit > {price}"), "exactly enough"),
        (update("id = {id} AND credit > 0"), "fell to -1"),
        (update("credit >= {price}"), "another customer"),
        (update("missing_column = 1"), "missing_column"),
        (transaction(""), "worth 50, but deducted 30"),
        (transaction("FOR UPDATE", always_commit=False), "transaction"),
        (subtract_then_refund, "crashes"),
    ],
)
def test_wrong_answer_is_explained(answer, feedback):
    mark = spend_credit(answer)
    assert not mark.solved
    assert feedback in mark.sentence


def test_a_lost_update_is_described_without_its_fix():
    assert spend_credit(transaction("")).sentence.endswith("but deducted 30.")


@pytest.mark.needs("mysql")
def test_the_write_that_loses_an_update_changes_a_row_on_mysql():
    svg = timeline(spend_credit(transaction(""), database="mysql").trace).svg
    assert "overwrites" in svg and "1 row" in svg and "0 rows" not in svg
