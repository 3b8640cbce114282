"""Each lock implementation, and blocking commands, on every server that supports them."""

import contextlib

import pytest
import redis_lock

from lockcourse.bugs.ladder import RUNGS, on
from locklab import LabkitError, mutual_exclusion, only_the_owner_renews, replay
from locklab.servers import available, replay_on, running, verified_on
from locklab.servers.live_replay import replay_trace
from locklab.servers.server import RawConnection, UnsupportedCommand
from tests.locklab.servers.programs import Case, enumerated_traces, random_traces

NEEDS_REDIS_8_4 = "release by DELEX"  # tested in test_versions.py


@pytest.fixture(scope="module")
def servers():
    """All available servers, including one configured with LABKIT_REDIS_URL."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(running(kind)) for kind in available()]


def understands(server, name):
    with contextlib.closing(RawConnection(server)) as wire:
        try:
            wire.require_dialect(name)
        except UnsupportedCommand:
            return False
    return True


# -- lock implementations --------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in RUNGS if name != NEEDS_REDIS_8_4])
def test_each_lock_matches_the_simulation_on_every_server(servers, name):
    assert_matches_simulation(servers, name)


def assert_matches_simulation(servers, name):
    worker, setup, _ = RUNGS[name]
    case = Case(worker, setup, [mutual_exclusion, only_the_owner_renews.on("lock")])
    traces = random_traces(case, 4, seed=3)
    verified = verified_on({name: RUNGS[name]}, servers).rows[name]  # replays the named schedules
    able = [server for server in servers if verified[server.name]]
    assert able, f"no server here has what {name} needs"
    for server in able:
        for simulated in traces:
            assert replay_trace(server, case.program, simulated) == simulated


@pytest.mark.slow
def test_the_table_lists_where_each_lock_was_verified(servers):
    names = "release by script", "release by DELIFEQ", NEEDS_REDIS_8_4
    table = verified_on({name: RUNGS[name] for name in names}, servers)
    assert set(table.unverified) <= {NEEDS_REDIS_8_4}
    lines = str(table).splitlines()
    assert lines[0].split("  ")[0] == "verified on"
    assert all(server.name in lines[0] for server in servers)
    for server in servers:
        assert table.rows["release by script"][server.name] == len(RUNGS["release by script"][2])
        has_it = understands(server, "valkey 9")
        assert bool(table.rows["release by DELIFEQ"][server.name]) == has_it


def test_a_server_without_the_required_commands_is_reported(servers):
    worker, _, _ = RUNGS["release by DELIFEQ"]
    for server in servers:
        if not understands(server, "valkey 9"):
            with pytest.raises(UnsupportedCommand, match="for Valkey 9, and .* does not support"):
                replay_on(server, worker, "A", setup=on("valkey 9"), partial=True)


def set_if(me):
    """All that SET with IFEQ and DELIFEQ can be asked, right and wrong."""
    output = []
    for words in (
        ("SET", "text", "1", "IFEQ", "no", "PX", 100),
        ("SET", "text", "2", "IFEQ", "abc"),
        ("SET", "text", "3", "IFEQ", "2", "PX", 100, "GET"),
        ("SET", "text", "4", "GET", "IFEQ", "x"),
        ("SET", "none", "1", "IFEQ", ""),
        ("SET", "none", "1", "IFEQ", "1", "GET"),
        ("SET", "text", "1", "IFEQ"),
        ("SET", "text", "1", "IFEQ", "3", "NX"),
        ("SET", "text", "1", "IFEQ", "3", "PX", 0),
        ("SET", "text", "5", "IFEQ", "3", "KEEPTTL"),
        ("SET", "list", "1", "IFEQ", "x"),
        ("SET", "list", "1", "IFEQ", "x", "GET"),
        ("SET", "text", "6", "IFEQ", "no", "BOGUS"),
    ):
        output.append(answer(me, words))
    return output


def delete_if(me):
    return [
        answer(me, words)
        for words in (
            ("DELIFEQ", "text", "no"),
            ("DELIFEQ", "none", "x"),
            ("DELIFEQ", "list", "x"),
            ("DELIFEQ", "text"),
            ("DELIFEQ", "text", "abc"),
            ("DELIFEQ", "text", "abc"),
        )
    ]


def answer(me, words):
    try:
        return str(me.redis.execute_command(*words))
    except Exception as error:
        return type(error).__name__


def filled(server):
    def setup(lab):
        lab.server = server
        lab.redis.set("text", "abc")
        lab.redis.rpush("list", "x")

    return setup


@pytest.mark.parametrize(
    ("worker", "moves", "dialect"), [(set_if, 13, "valkey 8.1"), (delete_if, 6, "valkey 9")]
)
def test_emulated_set_ifeq_and_delifeq_match_real_servers(servers, worker, moves, dialect):
    able = [server for server in servers if understands(server, dialect)]
    assert able
    for server in able:
        replay_on(server, worker, "A" * moves, workers="A", setup=filled(dialect))


# -- blocking commands -----------------------------------------------------------------------------


def consumer(me):
    first = me.redis.blpop("q", 0.05)
    return first, me.redis.brpop(["q", "other"], 0)


def producer(me):
    me.redis.rpush("q", me.name)
    with me.redis.pipeline() as pipe:
        pipe.rpush("q", "x", "y").lpop("q").rpush("q", "z").execute()
    me.redis.eval("redis.call('RPUSH', KEYS[1], 's') redis.call('PEXPIRE', KEYS[1], 50)", 1, "q")


def mover(me):
    return me.redis.blmove("q", "other", 0.06), me.redis.lrange("other", 0, -1)


def older_mover(me):
    return me.redis.brpoplpush("q", "other", 0.06), me.redis.lrange("other", 0, -1)


def follower(me):
    return me.redis.blpop("other", 0.05), me.redis.brpop("q", 0)


def library(me):
    lock = redis_lock.Lock(me.redis, "lock", expire=2)
    if not lock.acquire(timeout=1):
        return "gave up"
    with me.critical_section():
        me.redis.incr("work")
    lock.release()
    return "done"


WAITS = {
    "consumers and a producer": Case({"A": consumer, "B": consumer, "C": producer}, faults="?!"),
    "moving on": Case({"A": mover, "B": follower, "C": producer}, faults="?!"),
    "BRPOPLPUSH": Case({"A": older_mover, "B": follower, "C": producer}, faults="?!"),
    "python-redis-lock": Case(library, check=mutual_exclusion, faults="?!"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", WAITS)
def test_blocking_commands_match_the_simulation(server, name):
    case = WAITS[name]
    traces = [*enumerated_traces(case), *random_traces(case, 10, seed=5)]
    for simulated in traces:
        assert replay_trace(server, case.program, simulated) == simulated
    answered = [
        turn
        for trace in traces
        for step in trace.steps
        for turn in step.transition.turns
        if turn.unblocked
    ]
    assert len(answered) >= 5


@pytest.mark.parametrize(
    "move", ["BRPOPLPUSH q other", "BLMOVE q other RIGHT LEFT", "BRPOPLPUSH q q"]
)
def test_a_move_waits_for_a_list_at_its_source(server, move):
    def waits(me):
        return me.redis.execute_command(*move.split(), 0), me.redis.lrange("other", 0, -1)

    def pushes(me):
        me.redis.rpush("other", "old")
        me.redis.set("q", "no list")
        me.redis.delete("q")
        me.redis.rpush("q", "x", "y")

    trace = replay_on(server, {"A": waits, "B": pushes}, "A B B B B A")
    assert trace.steps[4].notes[-1].startswith(f"A's {move}")
    assert trace.pending["A"].value[0] == "y"


def test_waiters_are_served_in_fifo_order(server):
    workers = {"A": consumer, "B": consumer, "C": producer}
    trace = replay_on(server, workers, "B A C C", partial=True)
    assert trace.steps[2].notes[0].startswith("B's BLPOP")
    assert trace.steps[3].notes[0].startswith("A's BLPOP")


def test_a_waiter_that_crashes_is_not_served(server):
    workers = {"A": consumer, "B": consumer, "C": producer}
    trace = replay_on(server, workers, "A B A! C", partial=True)
    assert trace.steps[3].notes[0].startswith("B's BLPOP")


def test_a_waiter_that_times_out_is_not_served(server):
    def impatient(me):
        return me.client(socket_timeout=0.02, retry=None).blpop("q", 1)

    trace = replay_on(server, {"A": impatient, "C": producer}, "A t C", partial=True)
    assert trace.pending["A"].reason.startswith("TimeoutError")
    assert trace.steps[2].transition.after["q"].text == "[C]"


def test_an_endless_wait_is_stuck_on_a_real_server_too(server):
    trace = replay_on(
        server, lambda me: me.redis.blpop("q", 0), "A B", check=lambda lab: f"{lab.outcome}"
    )
    assert trace.broken == "{'A': 'stuck', 'B': 'stuck'}"
    assert trace.about_to == "A is blocked on BLPOP q 0 forever · B is blocked on BLPOP q 0 forever"


def test_unblocking_several_keys_at_once_is_not_modelled():
    def both(me):
        me.redis.pipeline().rpush("a", 1).rpush("b", 2).execute()

    with pytest.raises(LabkitError, match="Servers differ in which key they serve first"):
        replay({"A": lambda me: me.redis.blpop(["a", "b"]), "B": both}, "A B")
