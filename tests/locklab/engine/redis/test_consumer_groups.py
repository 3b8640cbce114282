"""Verdicts for workers that use streams."""

import pytest

from locklab import explore, replay, serializable_outcome


def one_job(lab):
    lab.redis.xgroup_create("jobs", "g", "0", mkstream=True)
    lab.redis.xadd("jobs", {"n": 1})


@pytest.mark.slow
@pytest.mark.parametrize(("pauses", "verdict"), [(0, "holds within bounds"), (1, "violated")])
def test_a_paused_consumer_loses_its_entry(pauses, verdict):
    def consume(me):
        entries = me.redis.xautoclaim("jobs", "g", me.name, 30_000)[1]
        entries = entries or dict(me.redis.xreadgroup("g", me.name, {"jobs": ">"})).get("jobs", [])
        for entry_id, _ in entries:
            me.redis.incr("sent")
            me.redis.xack("jobs", "g", entry_id)

    result = explore(consume, setup=one_job, check=serializable_outcome, pauses=pauses)
    assert result.verdict == verdict


def test_an_entry_can_be_claimed_before_a_longer_lease_expires():
    def setup(lab):
        one_job(lab)
        lab.redis.xreadgroup("g", "old", {"jobs": ">"})
        lab.redis.set("lock", 1, ex=60)

    def claim(me):
        return len(me.redis.xautoclaim("jobs", "g", "new", 30_000)[1]), me.redis.get("lock")

    assert replay({"A": claim}, "t A A", setup=setup).pending["A"].value == (1, "1")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "verdict"), [("last:{}", "holds within bounds"), ("last", "violated")]
)
def test_generated_ids_are_compared_up_to_renaming(key, verdict):
    def produce(me):
        me.redis.set(f"busy:{me.name}", 1, ex=5)  # lets time pass
        me.redis.set(key.format(me.name), me.redis.xadd("orders", {"n": 1}))
        me.redis.delete(f"busy:{me.name}")

    assert explore(produce, check=serializable_outcome).verdict == verdict
