"""Deadlines that only the workers' code knows, and when the checker looks for them."""

import time

import pytest

from locklab import explore, mutual_exclusion, replay
from locklab.engine.model.errors import ScheduleError
from locklab.engine.search import deadline_discovery


@pytest.mark.slow
@pytest.mark.parametrize("heartbeat_timeout_s", [2, 600])
def test_an_unrelated_timeout_does_not_hide_a_takeover(heartbeat_timeout_s):
    def worker(me):
        seen = me.redis.get("heartbeat")
        if seen is None or time.time() - float(seen) > heartbeat_timeout_s:
            me.redis.set("heartbeat", time.time())
        if not me.redis.set("lock", time.time(), nx=True):
            if time.time() - float(me.redis.get("lock")) <= 60:
                return
            me.redis.set("lock", time.time())
        with me.critical_section():
            me.redis.incr("n")

    trace = explore(worker, check=mutual_exclusion, pauses=2, counting_s=0).counterexample.trace
    assert trace.steps[-1].at_ms > 60_000


@pytest.mark.parametrize(("slot", "end_ms"), [("%H%M", 60_000), ("%Y-%m-%d", 86_400_000)])
def test_a_pause_reaches_the_next_time_slot(slot, end_ms):
    def cron_job(me):
        if me.redis.set(f"ran:{time.strftime(slot)}", 1, nx=True):
            with me.critical_section():
                me.redis.incr("n")

    trace = explore(cron_job, check=mutual_exclusion).counterexample.trace
    assert trace.steps[-1].at_ms == end_ms


def test_discovery_is_skipped_if_time_cannot_pass(monkeypatch):
    monkeypatch.setattr(deadline_discovery, "discover_deadlines", lambda *_: pytest.fail("ran"))
    result = explore(lambda me: me.redis.set("at", time.time()), check=lambda lab: None, pauses=0)
    assert result.schedules == 2


def test_the_ttl_of_a_lock_is_not_mistaken_for_a_timeout_of_a_timestamp():
    def worker(me):
        if me.redis.set("lock", 1, nx=True, ex=10):
            me.redis.set("paid_at", int(time.time()))
            me.redis.delete("lock")

    with pytest.raises(ScheduleError):  # after the release, there is no deadline to advance to
        replay(worker, "A A A t", partial=True)


def test_a_date_that_is_written_back_is_not_a_timeout():
    def setup(lab):
        lab.redis.mset({"valid_from": "2025-12-31 00:00:00", "migrated": "2025-12-31 12:00:00"})

    def save(me):
        me.redis.mset({"valid_from": me.redis.get("valid_from"), "year": time.time() // 3e7})

    assert not explore(save, setup=setup, check=lambda lab: None).time_passed
