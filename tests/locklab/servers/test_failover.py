"""Failovers and outages on real servers match the simulation.

This module compares selected schedules. test_live_replay.py compares random ones, which also
include these faults.
"""

from dataclasses import replace

import pytest
import redis

from lockcourse.locks import Acquired, FencedLease
from locklab import NotModelled, mutual_exclusion, replay, unique_fencing_tokens
from locklab.servers import ServerGone, replay_on
from tests.locklab.servers.stress import race
from tests.locklab.stores.test_extra_redis import majority, nodes


def take(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.incr("work")
        return "done"
    return "busy"


def fenced(me):
    got = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token).acquire()
    if isinstance(got, Acquired):
        me.event("granted", number=got.grant.fence)


def watches(me):
    with me.redis.pipeline() as pipe:
        try:
            pipe.watch("n")
            pipe.get("n")
            pipe.multi()
            pipe.incr("n")
            return pipe.execute()
        except redis.WatchError:
            return "given up"


def waits(me):
    if me.name == "B":
        return me.redis.rpush("queue", "x")
    try:
        return me.redis.blpop("queue", 0)
    except redis.ConnectionError:
        return "told at once"


def asks_twice(me):
    for _ in range(2):
        try:
            return me.redis.get("kept")
        except redis.ConnectionError:
            me.note("nobody answers")


def kept(lab):
    lab.redis.set("kept", "contents", px=500)
    lab.redis.set("n", 1)


def in_two_databases(me):
    other = me.client(db=1)
    other.set("there", me.name, nx=True)
    me.redis.set("here", me.name, nx=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("worker", "schedule", "options", "broken"),
    [
        (take, "A f B", {}, "A and B are both in the critical section"),
        (take, "A A f B", {}, None),  # only the work is lost
        (take, "A A f B B", {"lag": 2}, None),  # both increment, but only one write survives
        # the lost lease had already expired
        (take, "A t f B B", {}, "A and B are both in the critical section"),
        (take, "A f B f A f B", {}, "A and B are both in the critical section"),
        (take, "A d f B B", {}, "A and B are both in the critical section"),
        (take, "A d A u B", {}, None),
        (take, "A- d A A B", {}, None),  # the reply was already in flight
        # a lease expires during the outage
        (take, "A d t u B B A", {}, "A and B are both in the critical section"),
        (take, "A e B", {}, "A and B are both in the critical section"),
        (take, "A A e B", {"evict": "wo*"}, None),
        (
            fenced,
            "A f B",
            {"check": unique_fencing_tokens},
            "B and A both received fencing token 1",
        ),
        ({"A": watches, "B": take}, "A A B f A", {}, None),
        (watches, "A A B B B f A", {}, None),
        (watches, "A A d u A B", {}, None),
        (waits, "A d u B", {}, None),
        ({"A": waits, "B": take}, "A B f B", {}, None),
        (asks_twice, "A d B u B", {}, None),
        (in_two_databases, "A A f B B", {"lag": 2}, None),
        (in_two_databases, "A A f B B", {}, None),
    ],
)
def test_server_faults_match_the_simulation(server, worker, schedule, options, broken):
    program = {"check": mutual_exclusion, "setup": kept, "partial": True, **options}
    simulated = replay(worker, schedule, **program)
    real = replay_on(server, worker, schedule, **program)
    assert simulated.broken == broken
    assert (real, str(real)) == (simulated, str(simulated))


def test_the_old_and_new_primary_both_hold_the_lock(server):
    """A failover deletes nothing from the old primary."""
    replay_on(server, take, "A f B", partial=True)
    with server.client() as old, server.start_extra("its replica").client() as new:
        assert (old.get("lock"), new.get("lock")) == ("A", "B")


def test_a_server_is_a_writable_primary_again_after_a_replay(server):
    for schedule in ("A f", "A f B f", "A d", "A d f"):
        replay_on(server, take, schedule, partial=True)
        with server.client() as client:
            assert client.info("replication")["role"] == "master"
            assert client.set("still", "here")


def test_a_replica_that_dies_during_a_failover_is_reported(own_server, monkeypatch):
    from locklab.servers.failover import FailoverPair

    def dies(self):
        process = self._replica().process
        process.kill()
        process.wait()
        take_over(self)

    take_over = FailoverPair.take_over
    monkeypatch.setattr(FailoverPair, "take_over", dies)
    with pytest.raises(ServerGone, match=r"has stopped \(exit code -9\).*Start another"):
        replay_on(own_server, take, "A f B", partial=True)


def test_failovers_and_outages_are_rejected_on_a_users_server(server):
    """A private server without its process handle stands in for the user's."""
    own = replace(server, process=None, start_extra=None)
    for schedule, output in {
        "A f": 'A failover needs a second server, .* your own. Use .with running."started"',
        "A d": "Cannot simulate an outage .* a server that Lock Lab has started",
    }.items():
        with server.client() as client:
            client.flushall()
        with pytest.raises(NotModelled, match=output):
            replay_on(own, take, schedule, partial=True)


# -- several servers ------------------------------------------------------------------------------


def test_extra_redis_servers_match_the_simulation(server):
    for schedule in ("A A B B t B A B", "A? B B B B"):
        program = {"setup": nodes, "check": mutual_exclusion, "partial": True}
        simulated = replay(majority, schedule, **program)
        assert str(replay_on(server, majority, schedule, **program)) == str(simulated)


def test_extra_servers_are_rejected_with_a_users_server(server):
    with server.client() as client:
        client.flushall()
    own = replace(server, process=None, start_extra=None)
    with pytest.raises(NotModelled, match="lab.shared.one needs a second server"):
        replay_on(own, majority, "A", setup=nodes, partial=True)


def test_extra_servers_are_rejected_in_real_time(server):
    with pytest.raises(NotModelled, match="lab.shared.one needs a second Redis server"):
        race(server, majority, setup=nodes)
