"""Results are identical across runs, processes and hash seeds."""

import os
import subprocess
import sys
from types import SimpleNamespace

import pytest

from locklab import explore, mutual_exclusion, replay, simulate
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.programs import lease, withdrawal
from tests.locklab.engine.runtime.test_clients import optimistic, with_waiting
from tests.project.source import ROOT

PRINTED = """
from locklab import *
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.programs import *
from tests.locklab.engine.runtime.test_clients import optimistic, with_waiting

def sets(me):
    me.redis.sadd("s", *"lock lab".split(), me.name)
    me.redis.hset("h", mapping={"b": 1, "a": 2})
    me.note(sorted(me.redis.smembers("s")))
    me.note(me.redis.hgetall("h"))
    raise ValueError(me.name)

print(explore(withdrawal(), check=money_is_right, setup=account, pauses=0, faults="?"))
print(explore(lease, check=[mutual_exclusion, only_the_owner_releases], faults={"~": 2}))
print(explore(with_waiting, check=mutual_exclusion))
print(explore(optimistic, check=no_lost_update, faults="!").schedules)
print(explore(sets, check=anything))
print(replay(sets, "A B A B A B A B"))
print(simulate(with_waiting, pause=("A", 2, 12)))
"""


def printed(seed):
    done = subprocess.run(
        [sys.executable, "-c", PRINTED],
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=120,
        env=os.environ | {"PYTHONHASHSEED": seed, "PYTHONPATH": str(ROOT)},
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.slow
def test_output_does_not_depend_on_the_hash_seed():
    first, second = printed("1"), printed("2")
    assert first.splitlines() == second.splitlines()
    assert "0x" not in first


def test_repeated_runs_give_identical_traces():
    failing = {"setup": account, "check": money_is_right, "faults": "?~!"}
    for run in (
        lambda: replay(lease, "A A t B A B B"),
        lambda: replay(with_waiting, "A B? t A A", partial=True),
        lambda: simulate(optimistic, pause=("A", 2, 1)),
        lambda: explore(withdrawal(), **failing).counterexample.trace,
    ):
        first, second = run(), run()
        assert first == second
        assert (str(first), first.spoken) == (str(second), second.spoken)
        for one, other in zip(first.steps, second.steps, strict=True):
            assert one.transition == other.transition


@pytest.mark.slow
def test_explorations_do_not_affect_each_other():
    first = explore(with_waiting, check=mutual_exclusion)
    explore(lease, check=mutual_exclusion, faults="!")
    assert explore(with_waiting, check=mutual_exclusion) == first


@pytest.mark.parametrize(("result", "schedules"), [(0, 2), (1, 1), (2, 1)])
def test_opaque_state_does_not_leak_between_runs(result, schedules):
    state = SimpleNamespace()

    def add_two_reads(me):
        state.total = int(me.redis.get("x") or 0)
        state.total += int(me.redis.get("x") or 0)
        me.redis.get("other")
        return state.total

    found = explore(
        {"A": add_two_reads, "B": lambda me: me.redis.set("x", 1)},
        check=lambda lab: "seen" if lab.returned["A"] == result else None,
    )
    assert (found.schedules, found.violating) == (4, schedules)
