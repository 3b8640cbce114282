"""Schedules with late starts and clock readings behave the same on a real server."""

import time

import pytest

from locklab import mutual_exclusion, replay, servers


def one_try(me):
    begun = time.time()
    if me.redis.set("lock", me.token(), nx=True, px=1000) and time.time() - begun < 0.9:
        with me.critical_section():
            me.redis.get("figures")


def lease(me):
    until = me.redis.get("lock")
    if until and int(until) >= time.time():
        return
    if me.redis.getset("lock", int(time.time()) + 60) == until:
        with me.critical_section():
            me.redis.get("figures")


@pytest.mark.parametrize("worker, schedule", [(one_try, "A t B+ B"), (lease, "A A t B B")])
def test_clock_based_locks_match_the_simulation(server, worker, schedule):
    settings = {"check": mutual_exclusion, "partial": True}
    made = servers.replay_on(server, worker, schedule, **settings)
    assert made == replay(worker, schedule, **settings)
    assert made.broken == "A and B are both in the critical section"


def sees_a_job_first(me):
    if me.redis.get("job") and me.name == "B":
        one_try(me)


def takes_the_job(me):
    me.redis.delete("job")
    one_try(me)


def test_a_late_clock_reading_mid_run_matches_the_simulation(server):
    workers = {"A": takes_the_job, "B": sees_a_job_first}
    settings = {
        "check": mutual_exclusion,
        "partial": True,
        "setup": lambda lab: lab.redis.set("job", 1),
    }
    made = servers.replay_on(server, workers, "B A A t B+ B", **settings)
    assert made == replay(workers, "B A A t B+ B", **settings)
    assert made.broken == "A and B are both in the critical section"
