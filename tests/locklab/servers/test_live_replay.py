"""A schedule has the same steps, replies and verdict in the simulation and on real servers."""

import functools
import os
import signal
import time

import pytest

from locklab import LabkitError, ScheduleError, replay, serializable_outcome
from locklab.engine.model.commands import Command
from locklab.engine.model.schedule import KINDS
from locklab.engine.redis.private_apis import socket_of
from locklab.engine.redis.store import FakeRedis
from locklab.servers import Disagreement, ServerGone, differential, live_replay, replay_on
from locklab.servers.live_replay import replay_trace
from locklab.stores import mariadb
from tests.locklab.servers.programs import (
    CASES,
    account,
    asks_again,
    enumerated_traces,
    money_is_right,
    naive,
    no_lock,
    random_traces,
    takes_then_expires,
)

RANDOM = 90  # total number of random schedules


@functools.cache
def traces_of(name):
    """Simulated once for all kinds of server."""
    case = CASES[name]
    named = [
        replay(case.worker, schedule, setup=case.setup, check=case.check, partial=True)
        for schedule in case.named
    ]
    each = -(-RANDOM // len(CASES))
    return [*named, *enumerated_traces(case), *random_traces(case, each, seed=7)]


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_a_real_server_matches_the_simulation(server, name):
    traces = traces_of(name)
    assert len(traces) > RANDOM // len(CASES)
    for simulated in traces:
        real = replay_trace(server, CASES[name].program, simulated)
        assert (real, str(real)) == (simulated, str(simulated))


@pytest.mark.slow
def test_the_schedules_cover_every_step_kind_and_both_verdicts():
    traces = [trace for name in CASES for trace in traces_of(name)]
    assert {step.move.kind for trace in traces for step in trace.steps} == set(KINDS)
    assert {trace.broken is None for trace in traces} == {True, False}
    assert {trace.complete for trace in traces} == {True, False}


@pytest.mark.parametrize(
    ("name", "schedule", "broken"),
    [
        ("LookThenTake", "A B A B", "A and B are both in the critical section"),
        ("ConstantValue", "A A t B A", "A's DEL lock deleted a lock held by B"),
        ("takes then expires", "A A!", "A crashed and left lock without an expiry"),
        ("retried acquire", "A? A", "A cannot acquire lock because it already holds it"),
        ("naive", "A B A B A A B B A B A B", "the balance is 70, not 40"),
    ],
)
def test_known_counterexamples_violate_the_same_invariant(server, name, schedule, broken):
    case = CASES[name]
    trace = replay_on(
        server, case.worker, schedule, setup=case.setup, check=case.check, partial=True
    )
    assert trace.broken == broken
    assert str(trace.schedule) == schedule


def test_the_final_check_reads_the_real_server(server):
    asked = []

    def check(lab):
        asked.append(lab.redis.get("balance"))
        return f"{lab.outcome['B']} {lab.returned} {lab.now_ms}"

    trace = replay_on(server, naive, "A A A A A A B!", setup=account, check=check)
    assert trace.broken == "crashed {'A': 1} 0"
    assert asked == ["70", "70"]  # the simulation's, then the server's


def test_an_invariant_that_compares_with_serial_runs_gives_its_verdict(server):
    def count(me):
        me.redis.set("n", int(me.redis.get("n") or 0) + 1)

    assert "n is 1" in replay_on(server, count, "A B A B", check=serializable_outcome).broken
    assert replay_on(server, count, "A A B B", check=serializable_outcome).broken is None


def test_a_final_check_that_fails_only_in_the_simulation_is_a_disagreement(server):
    verdicts = iter(["wrong in the simulation", None])
    with pytest.raises(Disagreement, match="the verdict"):
        replay_on(server, asks_again, "A B", check=lambda lab: next(verdicts))


def test_a_command_runs_if_its_reply_is_lost_but_not_if_the_request_is(server):
    trace = replay_on(server, asks_again, "A~ A? B", partial=True)
    assert [step.reply for step in trace.steps] == ["(request lost)", "(reply lost)", "(nil)"]
    with server.client() as client:
        assert client.get("lock") == "A"


def test_a_crash_closes_only_that_workers_connections(server):
    def readers():
        with server.client() as client:
            return {one["id"] for one in client.client_list() if one["cmd"] == "get"}

    before = readers()  # connections of earlier tests, which may close at any time
    seen = []
    with pytest.MonkeyPatch.context() as patch:

        class Watched(differential.ComparedServer):
            def crash(self, worker):
                seen.append(sorted(self._connections))
                super().crash(worker)
                seen.append(sorted(self._connections))
                while len(readers() - before) > 1:
                    time.sleep(0.002)
                seen.append(len(readers() - before))

        patch.setattr(live_replay, "ComparedServer", Watched)
        replay_on(server, no_lock, "A B A!", setup=account, partial=True)
    assert seen == [["A1", "B1", "lab"], ["B1", "lab"], 1]


def test_a_replay_supports_distinct_workers_and_three_workers(server):
    pair_of = {"A": naive, "B": takes_then_expires}
    both = replay_on(server, pair_of, "B A", setup=account, partial=True)
    assert both.about_to == "B will run: EXPIRE lock 10"
    assert str(both.pending["A"]) == "returned 0"
    three = replay_on(server, asks_again, "C A B", workers="ABC")
    assert [step.reply for step in three.steps] == ["OK", "(nil)", "(nil)"]


def test_invalid_schedules_are_rejected(server):
    with pytest.raises(ScheduleError, match='Step 2, "t", .* Possible next steps: A B'):
        replay_on(server, naive, "A t", setup=account)
    with pytest.raises(ScheduleError, match="ends before all workers have finished"):
        replay_on(server, naive, "A", setup=account)


# -- detecting disagreements -----------------------------------------------------------------------


def sabotage(monkeypatch, change):
    """Let every simulated Redis that is compared answer `change(words, reply)`."""
    execute = FakeRedis.execute

    class Wrong(FakeRedis):
        def execute(self, command, now_ms):
            return change(command.argvs[-1], execute(self, command, now_ms))

    monkeypatch.setattr(differential, "FakeRedis", Wrong)


@pytest.mark.parametrize(
    ("command", "answer", "output"),
    [
        (b"GET", b"$1\r\nx\r\n", 'Step 1, A GET lock: the reply to GET lock .*"x".*(nil)'),
        (b"SET", b"$2\r\nOK\r\n", 'Step 2, A SET lock A: the reply .*"OK".*OK'),
        (b"PEXPIRE", b":0\r\n", "Step 3, A PEXPIRE lock 100: the reply .*0.*1"),
    ],
)
def test_a_different_reply_is_reported_with_its_step(server, monkeypatch, command, answer, output):
    sabotage(
        monkeypatch,
        lambda words, reply: answer if words[0] == command and words[1] == b"lock" else reply,
    )
    with pytest.raises(Disagreement, match=f"(?s){output}".replace("(nil)", r"\(nil\)")) as caught:
        replay_on(server, naive, "A A A", setup=account, partial=True)
    assert server.name in str(caught.value)
    assert caught.value.simulated != caught.value.real


@pytest.mark.parametrize(
    ("hidden", "output"),
    [
        (("DEL", "other"), 'KEYS .*: \\["ends", "other"\\]\n .*: \\["ends"\\]'),
        (("SET", "more", "9"), 'KEYS .*: \\["ends", "other"\\]\n .*"more"'),
        (("SET", "other", "9"), 'the reply to GET other .*"1"\n .*"9"'),
        (("PERSIST", "ends"), "the reply to PTTL ends .*10\n .*-1"),
    ],
)
def test_different_contents_are_detected_after_a_command(server, hidden, output):
    """Another client changes the server's data just before A's GET."""

    def meddles(lab):
        lab.redis.mset({"other": 1})
        lab.redis.set("ends", 1, px=10)

    class Meddled(differential.ComparedServer):
        def execute(self, command):
            if command.name == "GET":
                self._admin.exchange([tuple(word.encode() for word in hidden)])
            return super().execute(command)

    with pytest.MonkeyPatch.context() as patch, pytest.raises(Disagreement, match=f"(?s){output}"):
        patch.setattr(live_replay, "ComparedServer", Meddled)
        replay_on(server, naive, "A", setup=meddles, partial=True)


def test_a_nondeterministic_worker_is_detected(server):
    runs = []

    def moody(me):
        runs.append(1)
        me.redis.get(f"k{len(runs) > 1}")

    with pytest.raises(LabkitError, match="pending command|not deterministic"):
        replay_on(server, moody, "A", workers="A")


def test_a_different_verdict_is_detected(server):
    answers = iter(["broken", None])
    with pytest.raises(Disagreement, match="the verdict"):
        replay_on(server, asks_again, "A", workers="A", check=lambda lab: next(answers))


# -- time -----------------------------------------------------------------------------------------


def test_a_key_does_not_expire_without_a_time_step(server):
    """The TTL is 1 ms, and the replay takes longer than that in real time."""

    def short(me):
        me.redis.set("lock", me.name, px=1, nx=True)
        return me.redis.get("lock")

    def slow(lab):
        time.sleep(0.02)
        return lab.redis.get("lock")

    trace = replay_on(server, short, "A A B B", check=slow)
    assert [step.reply for step in trace.steps] == ["OK", '"A"', "(nil)", '"A"']
    assert trace.broken == "A"


def test_a_key_that_expires_in_real_time_causes_a_retry(server, monkeypatch):
    """Simulate a machine that stalls between a command and the postponement of its expiry."""
    put_off, tries = differential.ComparedServer._postpone_expiry, []

    def late(self, db):
        tries.append(1)
        if len(tries) == 1:
            put_off(self, db)
            return [(b"PEXPIRE", b"lock", b"-1")]
        return put_off(self, db)

    monkeypatch.setattr(differential.ComparedServer, "_postpone_expiry", late)
    assert replay_on(server, asks_again, "A", workers="A").complete
    tries[:] = []
    ended = [(b"PEXPIRE", b"lock", b"-1")]
    monkeypatch.setattr(differential.ComparedServer, "_postpone_expiry", lambda self, db: ended)
    with pytest.raises(Disagreement, match="KEYS"):
        replay_on(server, asks_again, "A", workers="A")


def test_a_time_step_expires_only_the_keys_that_are_due(server):
    def two_keys(me):
        me.redis.set("early", 1, px=100)
        me.redis.set("late", 1, px=200)
        return me.redis.exists("early", "late")

    trace = replay_on(server, two_keys, "A A t A", workers="A")
    assert [step.reply for step in trace.steps] == ["OK", "OK", "", "1"]
    assert trace.steps[2].notes == ("early expires",)


def test_a_server_without_pexpireat_gt_is_rejected(server, monkeypatch):
    put_off = differential.ComparedServer._postpone_expiry
    old = lambda self, db: [(*words[:-1], b"NEVER") for words in put_off(self, db)]  # noqa: E731
    monkeypatch.setattr(differential.ComparedServer, "_postpone_expiry", old)
    with pytest.raises(LabkitError, match="rejects PEXPIREAT with GT"):
        replay_on(server, asks_again, "A", workers="A")


def test_a_ttl_expires_in_real_time_outside_a_replay(server):
    """On a direct connection, a key with PX 100 exists for 100 ms and then expires."""
    with server.client() as client:
        before = client.time()
        assert client.set("lock", "A", px=100)
        assert client.pttl("lock") in (-2, *range(101))  # -2 if it has already expired
        while (value := client.get("lock")) is not None:
            assert value == "A"
            time.sleep(0.002)
        after = client.time()
    assert (after[0] - before[0]) * 1_000_000 + after[1] - before[1] >= 100_000


# -- a server that stops --------------------------------------------------------------------------


class Deadly(differential.ComparedServer):
    """Before the third command something happens to the server."""

    def execute(self, command: Command) -> bytes:
        type(self).count += 1
        if type(self).count == 3:
            type(self).happens(self._server.process)
        return super().execute(command)


def test_a_server_killed_during_a_replay_is_reported(own_server, monkeypatch):
    monkeypatch.setattr(live_replay, "ComparedServer", Deadly)
    Deadly.count, Deadly.happens = 0, staticmethod(lambda process: (process.kill(), process.wait()))
    with pytest.raises(ServerGone, match=r"has stopped \(exit code -9\).*Start another"):
        replay_on(own_server, naive, "A A A A A A B B B B B B", setup=account, check=money_is_right)
    with pytest.raises(ServerGone, match="has stopped"):
        replay_on(own_server, naive, "A", setup=account, partial=True)


def test_a_hung_server_is_reported(own_server, monkeypatch):
    monkeypatch.setattr(live_replay, "ComparedServer", Deadly)

    def impatient_socket(connection):
        socket = socket_of(connection)
        assert socket.gettimeout() is not None
        socket.settimeout(0.05)
        return socket

    def hang(process):
        """The timeout is shortened only now, so that a slow reply before this is no error."""
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        monkeypatch.setattr("locklab.servers.server.socket_of", impatient_socket)

    Deadly.count, Deadly.happens = 0, staticmethod(hang)
    with pytest.raises(ServerGone, match=r"hangs \(timed out\).*Start another"):
        replay_on(own_server, naive, "A A A", setup=account, partial=True)


@pytest.mark.needs("mariadb")
def test_a_database_keeps_its_virtual_clock(server):
    def setup(lab):
        lab.shared.db = mariadb("CREATE TABLE t (id INT)")

    def worker(me):
        return me.shared.db.execute("SELECT NOW()").value

    trace = replay_on(server, worker, "A", workers="A", setup=setup)
    assert trace.pending["A"].value == "2026-01-01 00:00:00"
