"""The cancellation grader accepts safe designs and rejects plausible unsafe ones."""

import pytest

from lockcourse.exercises.ch08 import cancel_once

pytestmark = pytest.mark.slow

READ = "SELECT 1 FROM orders WHERE id = 42 AND status = 'paid'"
CANCEL = "UPDATE orders SET status = 'canceled' WHERE id = 42"
RESTOCK = "UPDATE products SET stock = stock + 1 WHERE id = 1"


def answer(guard=f"{CANCEL} AND status = 'paid'", then=(RESTOCK,), transaction=True):
    def cancel(me):
        db = me.shared.db
        if transaction:
            db.execute("BEGIN")
        won = db.execute(guard).rowcount == 1
        for sql in then if won else ():
            db.execute(sql)
        if transaction:
            db.execute("COMMIT")
        return won

    return cancel


def needs_redis(me):
    return me.redis.set("lock", me.token(), nx=True, ex=10) and answer()(me)


def test_accepts_a_row_lock():
    mark = cancel_once(answer(f"{READ} FOR UPDATE", (CANCEL, RESTOCK)))
    assert mark.solved, mark


WRONG = {
    "does nothing": (lambda me: False, "instead of 'canceled'"),
    "always reports success": (lambda me: answer()(me) or True, "2 workers returned True"),
    "transaction only": (answer(READ, (CANCEL, RESTOCK)), "it is 7"),
    "no transaction": (answer(transaction=False), "half done"),
    "misspelled": (answer(f"{CANCEL.replace('led', 'lled')} AND status = 'paid'"), "not know"),
    "needs Redis": (needs_redis, "Redis is down"),
    "cancels a shipped order": (answer(f"{CANCEL} AND status <> 'canceled'"), "was shipped"),
    "absolute stock": (answer(then=(RESTOCK.replace("stock + 1", "6"),)), "overwrites"),
    "restocks everything": (answer(then=(RESTOCK.partition(" WHERE")[0],)), "another order"),
}
#: The scenario that exposes an answer, if several others come first.
SCENARIOS = {
    "no transaction": "half done",
    "needs Redis": "Redis is down",
    "cancels a shipped order": "overwrites",
    "absolute stock": "overwrites",
}


@pytest.mark.parametrize("name", WRONG)
def test_rejects(name, only_scenario):
    only_scenario(SCENARIOS.get(name, ""))
    worker, feedback = WRONG[name]
    mark = cancel_once(worker)
    assert not mark.solved
    assert feedback in mark.sentence


def test_a_shipped_order_must_not_be_reported_as_canceled(only_scenario):
    def worker(me):
        db = me.shared.db
        db.execute("BEGIN")
        status = db.execute("SELECT status FROM orders WHERE id = 42 FOR UPDATE").value
        if status == "paid":
            db.execute("UPDATE orders SET status = 'canceled' WHERE id = 42")
            db.execute("UPDATE products SET stock = stock + 1 WHERE id = 1")
        db.execute("COMMIT")
        return status != "canceled"

    only_scenario("wrong result")
    mark = cancel_once(worker)
    assert not mark.solved
    assert "returned True, but order 42 is shipped" in mark.sentence
