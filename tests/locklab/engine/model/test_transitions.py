"""The effects that invariants derive from a command and its reply."""

import pytest
import redis

from locklab import explore, mutual_exclusion, simulate
from locklab.engine.model import resp
from locklab.engine.model.transitions import found_lock_held, refusals


def test_a_transaction_that_fails_with_execabort_is_reported_as_rejected():
    def worker(me):
        if me.redis.set("lock", me.token(), nx=True):
            with me.critical_section(), pytest.raises(redis.ResponseError):
                me.redis.pipeline().pexpire("lock", 100).execute_command("GET").execute()

    assert explore(worker, check=mutual_exclusion).cause.reason == "command_rejected"


@pytest.mark.parametrize(
    "command",
    ["SET lock {} NX", "SET lock {} nx get", "SETNX lock {}", "HSETNX locks a {}", "SADD locks a"],
)
def test_the_reply_alone_shows_the_same_refusals_as_the_recorded_accesses(command):
    trace = simulate(lambda me: me.redis.execute_command(*command.format(me.name).split()))
    for step, is_refused in zip(trace.steps, [False, True], strict=True):
        transition = step.transition
        [argv] = transition.command.argvs
        assert bool(refusals(transition)) == is_refused
        assert found_lock_held(argv, resp.decode(transition.reply)) == is_refused
