"""Delayed replies and requests, failover, eviction and outages."""

from functools import partial

import pytest
import redis

from lockcourse import locks
from locklab import ScheduleError, explore, mutual_exclusion, replay, unique_fencing_tokens
from tests.locklab.engine.programs import anything, counting, lease

pytestmark = pytest.mark.slow


def take(me):
    """SET NX PX, one command in the section; the key stays."""
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.incr("work")
        return "done"
    return "busy"


def number(me):
    """A fencing number from INCR."""
    me.event("granted", number=me.redis.incr("fence"))


# -- Delayed replies -------------------------------------------------------------------------------


def test_a_delayed_reply_arrives_at_the_workers_next_step():
    trace = replay(take, "A- B A A")
    assert [step.reply for step in trace.steps] == ["(reply delayed)", "(nil)", "", "1"]
    assert trace.steps[2].command == "(the reply arrives)"
    assert trace.steps[2].notes[0] == "A's SET lock A NX PX 100 returns: OK"
    assert [trace.pending[letter].value for letter in "AB"] == ["done", "busy"]
    assert trace.spoken.startswith(
        "A runs SET lock A NX PX 100, and the reply is delayed; B runs SET lock B NX PX 100; the "
        "reply reaches A; "
    )


def test_a_delayed_reply_cannot_suffer_a_second_fault():
    for move in ("A?", "A~", "A-"):
        with pytest.raises(ScheduleError, match="A waits for the reply to SET lock A NX PX 100. "):
            replay(take, f"A- {move}")
    assert str(replay(take, "A- A! B").pending["A"]) == "crashed"


def test_a_delayed_reply_can_trigger_the_socket_timeout():
    def worker(me):
        client = me.client(socket_timeout=0.2, retry=None)
        try:
            return client.set("lock", "A")
        except redis.TimeoutError:
            return "time-out"

    late = replay(worker, "A- t", workers="A")
    assert (late.steps[1].at_ms, late.pending["A"].value) == (200, "time-out")
    assert late.steps[1].notes[0] == "A times out waiting for SET lock A"
    assert replay(worker, "A- A", workers="A").pending["A"].value is True


def test_lease_validity_must_be_measured_from_the_request():
    """The TTL starts before the reply arrives, so counting from the reply overruns the lease."""

    def worker(me, from_the_reply=False):
        lock = locks.OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
        got = lock.acquire()
        if not isinstance(got, locks.Acquired):
            return "busy"
        remaining_ms = got.grant.ttl_ms if from_the_reply else got.grant.remaining_ms()
        if remaining_ms > 0:
            with me.critical_section():
                me.sleep(remaining_ms / 1000)
        return "done"

    def naive(me):
        return worker(me, from_the_reply=True)

    bounds = {"check": mutual_exclusion, "faults": "-", "pauses": 2}
    wrong = explore(naive, **bounds)
    assert (wrong.verdict, str(wrong.counterexample.schedule)) == ("violated", "A- t A B")
    right = explore(worker, **bounds)
    assert right.verdict == "holds within bounds"
    assert right.worked and not right.raised
    assert explore(naive, check=mutual_exclusion, pauses=0).verdict == "holds within bounds"


def sleeps(me, until):
    if me.redis.set("lock", me.name, nx=True, px=100):
        until_ms = me.now() + 90
        with me.critical_section():
            me.sleep((until_ms - me.now()) / 1000 if until else 0.05)


@pytest.mark.parametrize("until", [True, False])
def test_a_delay_before_the_critical_section_can_overrun_the_lease(until):
    """The sleep is shorter than the TTL, so only a delay before it can cause a violation."""
    worker = partial(sleeps, until=until)
    found = explore(worker, check=mutual_exclusion)
    assert found.undecided.startswith("lock never expired while a worker was using it, but A")
    assert found.undecided.endswith('faults="-".')
    found = explore(worker, check=mutual_exclusion, faults="-")
    assert str(found.counterexample.schedule) == "A- t A B"


def test_checking_the_remaining_time_prevents_an_overrun():
    def worker(me):
        asked_ms = me.now()
        if me.redis.set("lock", me.name, nx=True, px=100):
            left_ms = asked_ms + 100 - me.now()
            if left_ms > 0:
                with me.critical_section():
                    me.sleep(left_ms / 1000)

    assert explore(worker, check=mutual_exclusion).verdict == "holds within bounds"


# -- Delayed requests ------------------------------------------------------------------------------


def test_a_delayed_request_executes_after_the_client_has_timed_out():
    trace = replay(counting(1), "A~ A^ B", partial=True)
    assert [step.command for step in trace.steps[:2]] == ['INCRBY "counter of A" 1'] * 2
    assert [step.reply for step in trace.steps[:2]] == ["(request lost)", "1"]
    assert trace.pending["A"].how == "raised"


def test_the_oldest_delayed_request_comes_first():
    def worker(me):
        for value in ("one", "two"):
            try:
                me.redis.set("key", value)
            except redis.TimeoutError:
                pass
        me.redis.get("key")
        me.redis.get("key")

    trace = replay(worker, "A~ A~ A^ A A^ A", workers="A")
    assert [trace.steps[n].reply for n in (3, 5)] == ['"one"', '"two"']


def test_a_retried_delete_can_release_another_workers_lock():
    """DEL does not check the owner, so the delayed original deletes the next holder's lock."""

    def worker(me):
        if me.redis.set("lock", me.name, nx=True):
            with me.critical_section():
                me.redis.incr("work")
            try:
                me.redis.delete("lock")
            except redis.TimeoutError:
                me.redis.delete("lock")

    bounds = {"check": mutual_exclusion, "workers": "ABC", "pauses": 0}
    found = explore(worker, faults="~^", **bounds)
    assert str(found.counterexample.schedule) == "A A A~ A B A^ C"
    assert explore(worker, faults="~", **bounds).violating == 0


def test_a_crashed_workers_request_may_still_arrive():
    def worker(me):
        try:
            me.redis.incr("n")
        except redis.TimeoutError:
            me.redis.get("n")

    trace = replay(worker, "A~ A! A^ B")
    assert trace.steps[2].reply == "1"
    assert trace.steps[3].reply == "2"


def test_a_delayed_transaction_still_honors_its_watch():
    def watched(me):
        with me.redis.pipeline() as pipe:
            pipe.watch("n")
            pipe.multi()
            pipe.set("n", me.name)
            try:
                pipe.execute()
            except redis.RedisError as error:
                return type(error).__name__

    def writes(me):
        me.redis.set("n", "B")
        return me.redis.get("n")

    # Up to redis-py 8.1, A still has to send UNWATCH at this point.
    trace = replay({"A": watched, "B": writes}, "A A~ B A^ B", partial=True)
    assert [step.reply for step in trace.steps[3:]] == ["(nil)", '"B"']


# -- Failover and eviction -------------------------------------------------------------------------


def test_a_failover_loses_only_the_last_write():
    trace = replay(take, "A f B A", check=mutual_exclusion, partial=True)
    assert trace.steps[1].command == "(failover: the last write is lost)"
    assert trace.steps[1].notes == ("lock is gone",)
    assert trace.broken == "A and B are both in the critical section"
    found = explore(take, check=mutual_exclusion, faults="f", pauses=0)
    assert str(found.counterexample.schedule) == "A f B"
    assert "1 failover" in found.summary
    assert "failover" not in str(explore(take, check=anything, faults="f")).split("Not tried:")[1]


def test_a_failover_with_more_lag_loses_more_writes():
    trace = replay(counting(4), "A A A f A", workers="A", lag=2)
    assert trace.steps[3].command == "(failover: the last 2 writes are lost)"
    assert trace.steps[3].notes == ("counter of A reverts to 1",)
    assert "lag=2)" in trace.call
    found = explore(take, check=mutual_exclusion, faults="f!", pauses=0, lag=3)
    assert "1 failover (a failover loses up to 3 writes)" in str(found)


def test_a_failover_can_duplicate_a_fencing_token():
    found = explore(number, check=unique_fencing_tokens, faults="f", pauses=0)
    assert str(found.counterexample.schedule) == "A f B"
    assert found.counterexample.reason == "B and A both received fencing token 1"


def test_a_failover_restores_the_previous_expiry():
    """B's PEXPIRE is lost, so A's lease expires at its original time."""

    def longer(me):
        me.redis.pexpire("lock", 500)

    trace = replay({"A": take, "B": longer}, "A B f t A")
    assert trace.steps[2].notes == ("lock reverts to its previous expiry",)
    assert trace.steps[3].at_ms == 101


def test_a_failover_rolls_back_only_successful_writes():
    trace = replay(take, "A B f", partial=True)
    assert trace.steps[2].notes == ("lock is gone",)
    with pytest.raises(
        ScheduleError, match="there has been no write to lose since the start or the"
    ):
        replay(take, "A f f")


def test_eviction_removes_keys_with_a_ttl_or_matching_a_pattern():
    assert replay(take, "A e B", partial=True).steps[1].notes == ("lock is gone",)
    by_pattern = replay(take, "A A e", evict="wo*", partial=True)
    assert by_pattern.steps[2].notes == ("work is gone",)
    assert 'evict="wo*"' in by_pattern.call
    with pytest.raises(ScheduleError, match="Redis holds no key that has a TTL"):
        replay(counting(2), "A e")
    with pytest.raises(ScheduleError, match=r'Redis holds no key that matches "x\*"'):
        replay(counting(2), "A e", evict="x*")


# -- Outages ---------------------------------------------------------------------------------------


def test_a_command_during_an_outage_raises_a_connection_error():
    trace = replay(take, "d A u B B")
    assert trace.steps[1].reply == "(no connection)"
    assert trace.spoken.split("; ")[1] == "A's SET lock A NX PX 100 cannot reach the server"
    assert isinstance(trace.pending["A"].error, redis.ConnectionError)
    assert trace.pending["B"].value == "done"


def test_data_survives_an_outage_and_ttls_keep_running():
    trace = replay(
        lambda me: me.sleep(0.05) or me.redis.get("key"),
        "t d u A",
        workers="A",
        setup=lambda lab: lab.redis.set("key", "kept"),
    )
    assert trace.pending["A"].value == "kept"
    gone = replay(
        counting(2), "A d t u", setup=lambda lab: lab.redis.set("x", 1, px=100), partial=True
    )
    assert gone.steps[2].notes == ("x expires",)


def test_a_retry_succeeds_after_the_server_recovers():
    def worker(me):
        return me.client(decode_responses=True).get("key")

    trace = replay(worker, "d A t u A", workers="A", setup=lambda lab: lab.redis.set("key", "v"))
    assert trace.pending["A"].value == "v"


def test_a_blocked_client_fails_immediately_on_outage_or_failover():
    def pops(me):
        try:
            return me.redis.blpop("queue", 0)
        except redis.ConnectionError:
            return "told"

    for move in ("d", "f"):
        trace = replay({"A": pops, "B": counting(2)}, f"A B {move} B")
        assert trace.pending["A"].value == "told"
        assert "A's BLPOP queue 0 fails: connection lost" in trace.steps[2].notes


def test_a_replica_takes_over_from_a_server_that_is_down():
    assert replay(take, "A d f B B A").pending["B"].value == "done"


def test_a_check_can_read_the_data_during_an_outage():
    seen = []

    def check(lab):
        seen.append(lab.redis.get("lock"))

    replay(take, "A d A B", check=check)
    assert seen == ["A"]


@pytest.mark.parametrize(
    ("schedule", "output"),
    [
        ("u", "the Redis server is already up; u can only follow d"),
        ("d d", "the Redis server is already down; u brings it back"),
        ("d e", "the Redis server is down"),
        ("d A?", "the Redis server is down, so SET lock A NX PX 100 cannot be sent; use A "),
        ("d A~", "the Redis server is down, so SET"),
        ("d A-", "the Redis server is down, so SET"),
        ("f", "there has been no write to lose since the start"),
        ("A^", "A has no delayed request (delay one with A~ first)"),
        ("A~ d A^", "A has no delayed request"),
    ],
)
def test_an_impossible_step_is_explained_with_alternatives(schedule, output):
    with pytest.raises(ScheduleError) as caught:
        replay(take, schedule)
    assert output in str(caught.value)
    assert "Possible next steps: " in str(caught.value)


def test_a_blocking_command_has_no_reply_to_delay():
    with pytest.raises(
        ScheduleError, match="would block, so there is no reply yet that could be l"
    ):
        replay(lambda me: me.redis.blpop("queue", 0), "A-", workers="A")


def test_no_step_is_possible_once_no_worker_can_continue():
    def pops(me):
        me.redis.blpop("queue", 0)

    for move in ("d", "B^"):
        with pytest.raises(ScheduleError, match="no worker can continue"):
            replay({"A": pops, "B": counting(1)}, f"A B~ {move}")


def test_a_zero_fault_budget_adds_no_states():
    plain = explore(lease, check=mutual_exclusion, faults="?~!")
    more = explore(lease, check=mutual_exclusion, faults={"?": 1, "~": 1, "!": 1, "-": 0})
    assert (plain.states, plain.schedules) == (more.states, more.schedules)
