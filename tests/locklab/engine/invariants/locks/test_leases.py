"""`advance` follows each lease through a schedule."""

from locklab import replay
from locklab.engine.invariants.locks.leases import Leases, LockKeys, advance
from tests.locklab.engine.invariants.locks.workers import (
    acquire,
    release,
)


def follow(worker, schedule, *keys):
    leases, story = Leases(), []
    for step in replay(worker, schedule, partial=True).steps:
        leases, events = advance(leases, step.transition, LockKeys(frozenset(keys)))
        story.append(", ".join(f"{each.worker} {each.change.name}" for each in events))
    return leases, story


def test_a_stale_holder_ends_the_next_lease():
    def worker(me):
        if acquire(me) or acquire(me):
            me.redis.delete("k")

    leases, story = follow(worker, "A B t B A", "k")
    assert story == [
        "A ACQUIRED",
        "B REFUSED",
        "A EXPIRED",
        "B ACQUIRED",
        "B REMOVED, B FOREIGN_RELEASE",
    ]
    assert leases.lost == [("A", "k"), ("B", "k")]


def test_a_refusal_belongs_to_its_own_key():
    def worker(me):
        acquire(me, "k1")
        acquire(me, "k2")
        me.redis.expire("k2", 90)
        release(me, "k2")

    leases, story = follow(worker, "A B B B B", "k1", "k2")
    assert story[1:] == ["B REFUSED", "B ACQUIRED", "B RENEWED", "B RELEASED"]
    assert leases.of("B") == (set(), {"k2"}, {"k1"}, set())
    assert leases.held == [("A", "k1")]
