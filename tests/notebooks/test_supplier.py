"""The advice of chapter 10 and the hour for a supplier that accepts no idempotency key."""

import pytest

from labkit import explore, postgres, shop
from locklab.engine.report import HOLDS, VIOLATED

pytestmark = pytest.mark.needs("postgresql")


def pending_order(lab):
    lab.shared.db = postgres(
        "CREATE TABLE orders (id INT PRIMARY KEY, status TEXT)",
        "INSERT INTO orders VALUES (1, 'pending')",
    )


def at_most_one(lab):
    if int(lab.redis.get("deliveries") or 0) > 1:
        return "two deliveries"


def under_a_lock(me):
    db, token = me.shared.db, me.token()
    if me.redis.set("lock", token, nx=True, ex=10):
        if db.execute("SELECT status FROM orders").value == "pending":
            me.redis.incr("deliveries")
            db.execute("UPDATE orders SET status = 'sent'")
        me.redis.eval(shop.RELEASE, 1, "lock", token)


def after_a_claim(me):
    db = me.shared.db
    if db.execute("UPDATE orders SET status = 'sending' WHERE status = 'pending'").rowcount:
        me.redis.incr("deliveries")
        db.execute("UPDATE orders SET status = 'sent'")


def test_a_committed_claim_prevents_the_duplicate_that_a_lock_allows():
    model = {"setup": pending_order, "check": at_most_one}
    assert explore(under_a_lock, **model).verdict == VIOLATED
    assert explore(after_a_claim, faults="!?", **model).verdict == HOLDS


def test_after_a_crash_only_the_supplier_knows_whether_an_unfinished_claim_was_sent():
    deliveries = set()

    def note_unfinished(lab):
        if lab.shared.db.execute("SELECT status FROM orders").value == "sending":
            deliveries.add(int(lab.redis.get("deliveries") or 0))

    explore(after_a_claim, setup=pending_order, check=note_unfinished, faults="!")
    assert deliveries == {0, 1}
