"""The limit on a worker's CPU time between two commands."""

import os

import pytest

from locklab import replay
from locklab.engine.runtime import process, watchdog


@pytest.mark.slow
def test_the_time_that_an_external_program_takes_is_no_busy_loop(monkeypatch):
    def waits(me):
        with watchdog.paused():
            while os.times().user < until_s:
                pass
        me.redis.set("k", 1)

    monkeypatch.setattr(process, "BUSY_LOOP_LIMIT_S", 0.1)
    until_s = os.times().user + 0.6
    assert "SET k 1" in str(replay(waits, "A", workers="A"))
