"""The lease model behind the sliders: agreement with the simulator, and input validation."""

import random

import pytest

from lockcourse.bugs.lease import lease_run
from lockcourse.locks import Acquired, CompareAndDelete, Released
from locklab.engine.model.errors import LabkitError
from locklab.engine.replay import replay, simulate


def as_worker(ttl_ms, work_ms):
    """The worker of these runs, as a program. A release pushes to the list at which others wait."""

    def worker(me):
        lock = CompareAndDelete(me.redis, "lock", ttl_ms=ttl_ms, token=me.token)
        while not isinstance(got := lock.acquire(), Acquired):
            left_ms = me.redis.pttl("lock")
            me.redis.blpop("lock:waiters", timeout=(left_ms + 1) / 1000)
        with me.critical_section():
            count = int(me.redis.get("count") or 0)
            me.work(work_ms / 1000)
            me.redis.set("count", count + 1)
        if isinstance(lock.release(got.grant), Released):
            me.redis.rpush("lock:waiters", "free")

    return worker


def seen(trace):
    """What the simulator shows: who got in and out when, and the count at the end."""
    enter, leave, count = {}, {}, None
    for step in trace.steps:
        text = " ".join(step.notes)
        if "enters" in text:
            enter[step.move.worker] = step.at_ms
        if step.command.startswith("SET count"):
            leave[step.move.worker], count = step.at_ms, int(step.command.split()[-1])
    return enter, leave, count


def settings(n):
    rng = random.Random(7)
    yield dict(ttl_ms=300, pause_ms=301, work_ms=100, workers=4)  # simultaneous events
    yield dict(ttl_ms=100, pause_ms=0, work_ms=101, workers=3)
    yield dict(ttl_ms=100, pause_ms=0, work_ms=100, workers=3)
    for _ in range(n):
        yield dict(
            ttl_ms=rng.choice([50, 100, 350, 1000]),
            pause_ms=rng.choice([0, 1, 70, 900]),
            work_ms=rng.choice([1, 50, 51, 200, 400]),
            workers=rng.randint(1, 3),
        )


@pytest.mark.parametrize("given", list(settings(7)), ids=str)
def test_timings_and_final_count_match_the_simulator(given):
    run = lease_run(**given)
    paused = ("A", 2, (run.work_ms + run.pause_ms) / 1000) if run.pause_ms else None
    trace = simulate(
        as_worker(run.ttl_ms, run.work_ms),
        pause=paused,
        workers="".join(stay.worker for stay in run.sections),
    )
    enter, leave, count = seen(trace)
    assert enter == {stay.worker: stay.enter_ms for stay in run.sections}
    assert leave == {stay.worker: stay.leave_ms for stay in run.sections}
    assert count == len(run.sections) - len(run.lost)


def test_a_crash_blocks_other_workers_until_the_lease_expires():
    trace = replay(as_worker(300, 200), "A B B B A! t B", partial=True)
    assert seen(trace)[0]["B"] == lease_run(ttl_ms=300).sections[0].expiry_ms == 301


def test_the_summary_reports_stale_writes_overlaps_and_lost_updates():
    output = str(lease_run(ttl_ms=300, pause_ms=600, work_ms=200, workers=2))
    assert "A's lease expires after 300 ms, but A still writes at 800 ms." in output
    assert "Overlap in the critical section: A and B from 301 to 501 ms." in output
    assert "The work of B is overwritten: 2 workers each added 1, and the count is 1." in output
    assert "blocked for 300 ms" in output


def test_any_ttl_is_exceeded_by_a_long_enough_pause():
    for ttl in (100, 10_000, 3_600_000):
        assert not lease_run(ttl_ms=ttl, pause_ms=ttl - 50, work_ms=50).sections[0].is_stale
        assert lease_run(ttl_ms=ttl, pause_ms=ttl, work_ms=50).overlaps


def test_the_summary_without_a_pause_or_a_second_worker():
    assert "No write is stale" in str(lease_run(pause_ms=0))
    assert "No update is lost: 2 workers each added 1, and the count is 2." in str(
        lease_run(pause_ms=0)
    )
    assert "There is no other worker" in str(lease_run(workers=1))


def test_a_stale_write_that_is_overwritten_is_the_only_lost_update():
    run = lease_run(ttl_ms=300, pause_ms=600, work_ms=200, workers=4)
    assert run.lost == "A", "D read what B and C wrote, and writes last"


@pytest.mark.parametrize(
    ("given", "part"),
    [
        (dict(ttl_ms=20), "before the server's reply arrives"),
        (dict(ttl_ms=0), "from 50 to"),
        (dict(ttl_ms=-300), "from 50 to"),
        (dict(ttl_ms="soon"), "ttl_ms='soon': a lease must be a whole number"),
        (dict(ttl_ms=300.5), "whole number"),
        (dict(ttl_ms=True), "whole number"),
        (dict(ttl_ms=float("nan")), "whole number"),
        (dict(ttl_ms=float("inf")), "whole number"),
        (dict(pause_ms=-1), "a pause must be a whole number from 0"),
        (dict(work_ms=0), "work must be a whole number from 1"),
        (dict(workers=5), "the number of workers must be a whole number from 1 to 4."),
        (dict(pause_ms=None), "pause_ms=None"),
    ],
)
def test_an_invalid_setting_gives_a_clear_error(given, part):
    with pytest.raises(LabkitError) as error:
        lease_run(**given)
    assert part in str(error.value)
