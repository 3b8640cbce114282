"""Predictions for chapter 08, Redis failures."""

from __future__ import annotations

from typing import Any

from lockcourse import shop
from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.locks import COMPARE_AND_DELETE
from locklab.stores import redis_server, sqlite


def _buy(me: Me) -> bool:
    token = me.token()
    if not me.redis.set("lock:stock", token, nx=True, ex=10):
        return False
    sold = _sell(me.shared.db)
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock:stock", token)
    return sold


def _sell(db: Any) -> bool:
    stock = db.execute("SELECT stock FROM products").value
    if stock > 0:
        db.execute("UPDATE products SET stock = ?", stock - 1)
    return bool(stock > 0)


def _last_item(lab: Lab) -> None:
    lab.shared.db = sqlite("CREATE TABLE products (stock INT)", "INSERT INTO products VALUES (1)")


def _sales_after_failover() -> int:
    sales: list[int] = []
    replay(
        _buy,
        "A A f B B B B A A",
        setup=_last_item,
        check=lambda lab: sales.append(shop.purchases(lab)),
    )
    return sales[-1]


def _three_servers(lab: Lab) -> None:
    lab.shared.redis2, lab.shared.redis3 = redis_server(), redis_server()


def _collect_votes(me: Me) -> int:
    token = me.token()
    servers = [me.redis, me.shared.redis2, me.shared.redis3]
    return sum(bool(server.set("lock:stock", token, nx=True, ex=10)) for server in servers)


def _votes_after_pause() -> int:
    votes: dict[str, int] = {}
    replay(
        _collect_votes,
        "A A A t B B B",
        setup=_three_servers,
        check=lambda lab: votes.update(lab.returned),
    )
    return votes["B"]


QUESTIONS = {
    "08-failover": Question(
        "A acquires the lock and reads a stock of 1. Before the replica receives A's SET, it "
        "becomes the new primary. B then tries to buy, and A continues. How many items are sold?",
        [
            Choice(
                0,
                "None, because the failover aborts both purchases",
                "A's next command goes to the database, which knows nothing about the failover. "
                "B talks to a healthy new primary. Nothing aborts either purchase.",
            ),
            Choice(
                1,
                "One, because A's lease has not expired yet",
                "A's lease was stored only on the server that failed. The new primary cannot "
                "enforce a lease that it never received.",
            ),
            Choice(
                2,
                "Two, because both workers acquire the lock",
                "The new primary has never seen A's key, so it grants the lock to B. Both workers "
                "read a stock of 1, and both sell the item.",
            ),
        ],
        _sales_after_failover,
    ),
    "08-votes": Question(
        "A gets all three votes, reads the stock, and then pauses for more than 10 seconds. "
        "B now tries to acquire the lock. How many votes does B get?",
        [
            Choice(
                3,
                "Three, so B acquires the lock",
                "All three keys have the same TTL, so they all expire during A's pause.",
            ),
            Choice(
                1,
                "One, which is not a majority",
                "That would happen if a single server lost its key. Time passes on every "
                "server, though, so all three keys expire.",
            ),
            Choice(
                0,
                "None, because A has not released the lock",
                "Each vote is an ordinary key with a TTL. It expires even if A is still working.",
            ),
        ],
        _votes_after_pause,
    ),
}
