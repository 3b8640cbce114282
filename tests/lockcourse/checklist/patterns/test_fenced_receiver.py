"""A model of `fenced_lease`'s steps for a receiver outside the lease's database."""

import pytest

from labkit import explore, redis_server, shop, sqlite
from lockcourse.checklist.model import recommend
from lockcourse.checklist.view.result import pattern_view
from locklab.engine.report import HOLDS


def setup(lab):
    """The database stands for the receiver, and the supplier for any other source of data."""
    lab.shared.db = sqlite(
        "CREATE TABLE products (id INT PRIMARY KEY, price INT, fence INT)",
        "INSERT INTO products VALUES (1, 25, 0)",
    )
    lab.shared.supplier = redis_server()
    lab.shared.supplier.set("price", 30)


def search(steps):
    def holder(me):
        token = me.redis.incr("lease")  # The lease may expire at any time, so it stops nobody.
        price = None
        for step in steps:
            if step == "fetch":
                price = int(me.shared.supplier.get("price"))
                continue
            request = "UPDATE products SET price = COALESCE(?, price), fence = ? WHERE fence <= ?"
            me.shared.db.execute(request, price if step == "send" else None, token, token)

    workers = {"A": holder, "B": holder, "S": lambda me: me.shared.supplier.set("price", 35)}
    return explore(workers, setup=setup, check=shop.price_never_goes_back, pauses=0)


@pytest.mark.parametrize("writes", ["store", "external"])
def test_the_receiver_must_store_the_token_before_any_fetch(writes):
    view = pattern_view("fenced_lease", recommend({}).facts | {"writes": writes})
    assert "store your token before you read or fetch anything that you will send" in str(view)


def test_those_steps_never_replace_newer_data():
    assert search(["store the token", "fetch", "send"]).verdict == HOLDS


@pytest.mark.parametrize("steps", [["fetch", "send"], ["fetch", "store the token", "send"]])
def test_a_fetch_before_the_receiver_has_the_token_can_replace_newer_data(steps):
    assert search(steps).counterexample.reason == "the old price 30 replaced 35"
