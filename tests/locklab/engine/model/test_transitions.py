"""The effects that invariants derive from a command and its reply."""

import pytest
import redis

from locklab import explore, mutual_exclusion


def test_a_transaction_that_fails_with_execabort_is_reported_as_rejected():
    def worker(me):
        if me.redis.set("lock", me.token(), nx=True):
            with me.critical_section(), pytest.raises(redis.ResponseError):
                me.redis.pipeline().pexpire("lock", 100).execute_command("GET").execute()

    assert explore(worker, check=mutual_exclusion).cause.reason == "command_rejected"
