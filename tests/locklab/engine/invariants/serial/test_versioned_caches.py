"""A cache entry may have any value under a key that the workers no longer read."""

import hashlib

import pytest

from locklab import explore, serializable_outcome

KEYS = {
    "version": lambda version: f"prices:v{version}",
    "tag": lambda version: hashlib.sha1(version.encode()).hexdigest() + ":prices",
}


@pytest.mark.slow
@pytest.mark.parametrize("key_for", KEYS.values(), ids=KEYS)
@pytest.mark.parametrize("invalidates_first", [False, True])
def test_only_a_stale_value_that_can_be_read_is_a_violation(key_for, invalidates_first):
    def write(me):
        changes = [("price", 7), ("version", 2)]
        for name, value in reversed(changes) if invalidates_first else changes:
            me.redis.set(name, value)

    def read(me):
        key = key_for(me.redis.get("version"))
        if (price := me.redis.get(key)) is None:
            me.redis.setex(key, 300, price := me.redis.get("price"))
        return price

    result = explore(
        {"A": write, "B": read},
        setup=lambda lab: lab.redis.mset({"price": 5, "version": 1}),
        check=serializable_outcome,
    )
    if invalidates_first:
        assert result.verdict == "violated"
    else:
        assert (result.verdict, result.cause.reason) == ("undecided", "bookkeeping_differs")
        assert "an old key of a versioned cache" in str(result.cause)


def test_a_numbered_record_is_not_a_cache_entry():
    def add(me):
        key = f"invoice:{me.redis.scard('customers')}"
        if not me.redis.exists(key):
            me.redis.setex(key, 300, me.name)
        me.redis.sadd("customers", me.name)

    assert explore(add, check=serializable_outcome, pauses=0).verdict == "violated"
