"""A cached "0", "false" or "" is data, although a lock with such a value is free."""

import pytest

from locklab import explore, serializable, serializable_outcome
from locklab.stores import sqlite


def cache_aside(old, new, in_hash=False, ttl=None, locked=False):
    """Check a reader that may fill the cache just after a writer has invalidated it."""

    def setup(lab):
        table = "CREATE TABLE item (id INT PRIMARY KEY, stock TEXT)"
        lab.shared.db = sqlite(table, f"INSERT INTO item VALUES (1, '{old}')")

    def reader(me):
        if locked and not me.redis.set("lock", me.token(), nx=True):
            return
        stock = me.shared.db.execute("SELECT stock FROM item").value
        if in_hash:
            me.redis.hset("cache:1", "stock", stock)
        else:
            me.redis.set("cache:1", stock, ex=ttl)
        me.redis.delete("lock")

    def writer(me):
        if locked and not me.redis.set("lock", me.token(), nx=True):
            raise TimeoutError
        me.shared.db.execute("UPDATE item SET stock = ?", new)
        me.redis.delete("cache:1", "lock")

    return explore({"A": reader, "B": writer}, setup=setup, check=serializable_outcome, pauses=0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "options"),
    [
        ("0", "1", {}),
        ("0", "1", {"in_hash": True}),
        ("1", "0", {"ttl": 60}),
        ("false", "true", {}),
        ("", "0", {}),
    ],
    ids=str,
)
def test_a_stale_cache_entry_is_found(old, new, options):
    assert cache_aside(old, new, **options).verdict == "violated"
    assert cache_aside(old, new, **options, locked=True).verdict == "holds within bounds"


def test_a_counter_that_was_reset_equals_an_absent_one():
    def worker(me):
        me.redis.incr(f"used:{me.name}")
        if me.redis.set("lock", me.token(), nx=True):
            me.redis.incr("sold")
            me.redis.delete("lock")
        else:
            me.redis.decr(f"used:{me.name}")

    assert (
        explore(worker, check=serializable, accept="skipped-work:*").verdict
        == "holds within bounds"
    )


def test_a_zero_in_a_key_with_a_generated_id_does_not_prevent_renaming():
    def worker(me):
        order = me.redis.incr("next_id")
        me.redis.hset(f"order:{order}", mapping={"by": me.name, "paid": int(me.name == "A")})
        me.redis.rpush("orders", order)

    assert explore(worker, check=serializable).verdict == "holds within bounds"
