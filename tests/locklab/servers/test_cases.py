"""Each case's shortest counterexample behaves the same on a real server."""

import threading

import pytest

from lockcourse import bugs as faults
from locklab import replay
from locklab.servers import replay_on
from locklab.stores import sqlite
from tests.lockcourse.bugs.marks import marks_for
from tests.locklab.servers.stress import race

pytestmark = pytest.mark.slow

CASES = {case.name: case for case in faults.every()}
NAMES = [pytest.param(name, marks=marks_for(case)) for name, case in CASES.items()]


@pytest.mark.parametrize("name", NAMES)
def test_the_counterexample_of_a_case_reproduces_on_a_real_server(server, name):
    case = CASES[name]
    program = {"workers": case.workers, "setup": case.setup, "check": case.check, "partial": True}
    simulated = replay(case.buggy, case.counterexample, **program)
    real = replay_on(server, case.buggy, case.counterexample, **program)
    assert simulated.broken
    assert (real, str(real)) == (simulated, str(simulated))


def bank(lab):
    lab.shared.bank = sqlite(
        "CREATE TABLE account (balance INTEGER)", "INSERT INTO account VALUES (100)"
    )


def transfer(me):
    if not me.redis.set("lock", me.name, nx=True, px=100):
        return "busy"
    me.shared.bank.execute("BEGIN IMMEDIATE")
    me.shared.bank.execute("UPDATE account SET balance = balance - 30")
    me.shared.bank.execute("COMMIT")
    return me.shared.bank.execute("SELECT balance FROM account").value


@pytest.mark.parametrize("schedule", ["A A A A A B", "A A A! B", "A A A? t B B B B B", "A A A~ B"])
def test_database_faults_match_the_simulation_during_a_live_replay(server, schedule):
    def left(lab):
        return str(lab.shared.bank.execute("SELECT balance FROM account").rows)

    simulated = replay(transfer, schedule, setup=bank, check=left)
    real = replay_on(server, transfer, schedule, setup=bank, check=left)
    assert (real, str(real)) == (simulated, str(simulated))


def test_threads_in_real_time_share_one_database(server):
    together = threading.Barrier(2)

    def withdraw(me):
        together.wait()
        sql = "UPDATE account SET balance = balance - 30 RETURNING balance"
        return me.shared.bank.execute(sql).value

    ended = race(server, withdraw, setup=bank).ended
    assert sorted(one.value for one in ended.values()) == [40, 70]
