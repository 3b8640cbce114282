"""Additional Redis servers as resources, with separate data and a shared clock."""

import pytest
import redis

from lockcourse.locks import COMPARE_AND_DELETE
from locklab import explore, mutual_exclusion, replay
from locklab.stores import redis_server

NODES = ("one", "two", "three")


def nodes(lab):
    for name in NODES:
        setattr(lab.shared, name, redis_server())


def majority(me):
    """The lock is had by whoever has it on two of three servers."""
    token = me.token()
    won = sum(bool(getattr(me.shared, name).set("lock", token, nx=True, px=100)) for name in NODES)
    if won >= 2:
        with me.critical_section():
            me.redis.incr("work")
    for name in NODES:
        getattr(me.shared, name).eval(COMPARE_AND_DELETE, 1, "lock", token)
    return "done" if won >= 2 else "busy"


def on_its_own(me):
    """A and B reach different servers."""
    reached = me.redis if me.name == "A" else me.shared.one
    if reached.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            return reached.get("lock")


def test_two_servers_grant_the_same_lock_independently():
    found = explore(on_its_own, check=mutual_exclusion, setup=nodes, pauses=0)
    assert str(found.counterexample.schedule) == "A B"
    trace = replay(on_its_own, "A B t A B", setup=nodes)
    assert [step.command for step in trace.steps[:2]] == [
        "SET lock A NX PX 100",
        "one: SET lock B NX PX 100",
    ]
    assert trace.steps[2].notes == ("lock expires", "one.lock expires")
    assert [trace.pending[letter].value for letter in "AB"] == [None, None]


@pytest.mark.slow
def test_a_majority_lock_gives_mutual_exclusion_without_pauses():
    found = explore(majority, check=mutual_exclusion, setup=nodes, pauses=0)
    assert (found.verdict, found.schedules) == ("holds within bounds", 1_966)


def test_a_reply_from_an_extra_server_can_be_lost():
    trace = replay(on_its_own, "B? A A", setup=nodes)
    assert isinstance(trace.pending["B"].error, redis.TimeoutError)
    assert trace.steps[-1].transition.after["one.lock"].text == "B"


def test_a_check_reads_each_server():
    def who(lab):
        return f"{lab.redis.get('lock')} here, {lab.shared.one.get('lock')} there"

    assert replay(on_its_own, "A B A B", setup=nodes, check=who).broken == "A here, B there"
