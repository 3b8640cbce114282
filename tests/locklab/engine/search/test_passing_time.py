"""Deadlines to which time can advance: explicit, stored in data, or known only to the code."""

import json
import time
from datetime import UTC, datetime
from functools import partial

import pytest
import redis

from locklab import explore, mutual_exclusion, replay
from locklab.engine.model.errors import LabkitError
from locklab.stores import sqlite
from tests.locklab.engine.programs import anything

pytestmark = pytest.mark.slow


def polls_once(me):
    """One atomic step, whose condition no store and no value shows."""
    if me.redis.incr("turn") == 1 or me.now() > 20:
        with me.critical_section():
            me.redis.get("figures")


@pytest.mark.parametrize("deadline", [20_001, (5_000, 20_001), [20_001, 5_000]])
def test_time_advances_to_an_explicit_deadline(deadline):
    """Two deadlines need two pauses, like two expiring keys."""
    assert explore(polls_once, check=mutual_exclusion).verdict == "holds within bounds"
    pauses = 1 if isinstance(deadline, int) else 2
    found = explore(polls_once, check=mutual_exclusion, deadline=deadline, pauses=pauses)
    assert found.verdict == "violated"
    assert found.counterexample.trace.steps[-1].at_ms == 20_001
    again = eval(found.counterexample.trace.call, globals())  # the printed replay line
    assert again == found.counterexample.trace


@pytest.mark.parametrize("deadline", [0, -1, 1.5, True, "60", [60, None]])
def test_a_deadline_must_be_a_positive_integer(deadline):
    with pytest.raises(LabkitError, match="give a time in whole ms"):
        explore(polls_once, check=mutual_exclusion, deadline=deadline)


def test_time_does_not_pass_without_a_deadline():
    with pytest.raises(LabkitError, match="time would change nothing"):
        replay(polls_once, "A t", partial=True)


# -- Leases whose expiry is stored in a value or column --------------------------------------------


def iso(seconds):
    return datetime.fromtimestamp(seconds, UTC).isoformat()


FORMS = {
    "seconds": (lambda: int(time.time()), str, int, 60),
    "milliseconds": (lambda: time.time_ns() // 1_000_000, str, int, 60_000),
    "float": (lambda: time.time(), str, float, 60),
    "a date": (lambda: time.time(), iso, lambda text: datetime.fromisoformat(text).timestamp(), 60),
    "since the start": (lambda: int(time.monotonic()), str, int, 60),
    "ms since the start": (lambda: int(time.monotonic() * 1000), str, int, 60_000),
}


@pytest.mark.parametrize(
    ("form", "kept_in"), [*zip(FORMS, ["value", "field", "JSON"] * 2, strict=True)]
)
def test_a_lease_stored_as_a_redis_timestamp_expires(form, kept_in):
    """The lock is acquired in a transaction, so only a pause can cause a violation."""
    now, write, read, ttl = FORMS[form]

    def known(me):
        if kept_in == "field":
            return me.redis.hget("lock", "until")
        text = me.redis.get("lock")
        return json.loads(text)["until"] if text and kept_in == "JSON" else text

    def take(me, pipeline, until):
        if kept_in == "field":
            pipeline.hset("lock", "until", until)
        else:
            pipeline.set("lock", json.dumps({"until": until}) if kept_in == "JSON" else until)

    def worker(me):
        with me.redis.pipeline() as pipeline:
            pipeline.watch("lock")
            until = pipeline.hget("lock", "until") if kept_in == "field" else known(me)
            if until and read(until) >= now():
                return
            pipeline.multi()
            take(me, pipeline, write(now() + ttl))
            try:
                pipeline.execute()
            except redis.WatchError:
                return
        with me.critical_section():
            me.redis.get("figures")

    assert explore(worker, check=mutual_exclusion, pauses=0).verdict == "holds within bounds"
    found = explore(worker, check=mutual_exclusion)
    assert found.verdict == "violated", found
    passed = next(step for step in found.counterexample.trace.steps if step.move.kind == "t")
    assert 60_000 < passed.at_ms <= 61_000
    assert "the timestamp in lock has passed" in passed.notes


def table(make):
    def setup(lab):
        lab.shared.db = make(
            "CREATE TABLE lease (name text PRIMARY KEY, since int)",
            "INSERT INTO lease VALUES ('report', 0)",
        )

    return setup


def leased(me, *, age):
    """Either the end of the lease is kept, or its beginning."""
    now = int(me.now()) + 1000  # some time after the row was written
    taken = me.shared.db.execute(
        "UPDATE lease SET since = ? WHERE name = 'report' AND since < ?",
        now + 60 - age,
        now - age,
    )
    if taken.rowcount:
        with me.critical_section():
            me.redis.get("figures")


@pytest.mark.parametrize("age", [0, 60])
def test_a_lease_stored_in_a_table_expires(age):
    found = explore(partial(leased, age=age), setup=table(sqlite), check=mutual_exclusion)
    assert found.verdict == "violated"
    assert str(found.counterexample.schedule) == "A t B+ B"


@pytest.mark.parametrize("value", ["5", "1767225700", "2026-01-01 00:02:00"])
def test_stored_values_are_not_deadlines_unless_the_clock_is_read(value):
    def stock(lab):
        lab.redis.set("stock", value)

    def sell(me):
        me.redis.get("stock")
        me.redis.set("sold", 70)

    with_it, without = (explore(sell, setup=setup, check=anything) for setup in (stock, None))
    assert with_it.schedules == without.schedules == 6


def test_a_constant_is_not_a_deadline_even_if_the_clock_is_read():
    """A value is a timestamp only if it increases when the worker starts later."""

    def sell(me):
        me.redis.set("stock", 5)
        me.redis.set("seen", me.now())

    assert explore(sell, check=anything).schedules == 6


def test_a_released_lease_has_no_deadline():
    def worker(me):
        me.redis.set("lock", int(time.time()) + 60)
        me.redis.set("lock", 0)

    with pytest.raises(LabkitError, match="time would change nothing"):
        replay(worker, "A A t", partial=True)
    assert replay(worker, "A t A", workers="A").steps[1].at_ms == 61_000


def since(me, *, now, seconds):
    """The beginning of the lease is kept. For how long it counts, only this code knows."""
    if not me.redis.setnx("lock", now()):
        begun = me.redis.get("lock")
        if now() - float(begun) < seconds or me.redis.getset("lock", now()) != begun:
            return
    with me.critical_section():
        me.redis.get("figures")


@pytest.mark.parametrize(("clock", "seconds"), [("time", 5), ("monotonic", 90), ("time", 3600)])
def test_a_lease_duration_in_the_code_is_discovered(clock, seconds):
    worker = partial(since, now=lambda: getattr(time, clock)(), seconds=seconds)
    found = explore(worker, check=mutual_exclusion)
    assert found.verdict == "violated"
    passed = next(step for step in found.counterexample.trace.steps if step.move.kind == "t")
    assert seconds * 1000 < passed.at_ms < seconds * 2000


def test_a_clock_dependent_counter_is_not_a_timestamp():
    def worker(me):
        for _ in range(1 if me.now() < 1 else 2):
            me.redis.incr("n")

    assert explore(worker, check=anything).schedules == 2


# -- Late clock reads ------------------------------------------------------------------------------


def refuses_a_slow_lock(me, start):
    """As the Redlock family does: a lock that took longer to get than it lasts is none."""
    if me.redis.set("lock", me.name, nx=True, px=100) and time.monotonic() - start < 0.1:
        with me.critical_section():
            me.redis.get("figures")


def takes_the_job(me):
    start = time.monotonic()
    if start == 0:
        me.redis.delete("job")
        refuses_a_slow_lock(me, start)


def saw_the_job(me):
    if me.redis.get("job"):
        refuses_a_slow_lock(me, time.monotonic())


def with_job(lab):
    lab.redis.set("job", 1)


def test_a_worker_may_read_its_clock_late_between_two_commands():
    """B must read the job before A deletes it, and read the clock after A's lease expires."""
    found = explore({"A": takes_the_job, "B": saw_the_job}, setup=with_job, check=mutual_exclusion)
    assert found.verdict == "violated"
    assert str(found.counterexample.schedule) == "B A A t B+ B"
    assert "B reads its clock late" in found.counterexample.trace.spoken


def test_a_late_clock_read_is_not_a_step_unless_it_enables_more_work():
    def worker(me):
        me.redis.get("figures")
        me.redis.set("seen", me.now())
        me.redis.set("lock", 1, px=100)

    with pytest.raises(LabkitError, match="A has already started"):
        replay(worker, "B B B A t A+", partial=True)


# -- Pauses that must last until the lease expires -------------------------------------------------


def until_a_minute_later(me):
    now = time.time()
    if float(me.redis.getset("until", now + 60) or 0) <= now:
        with me.critical_section():
            me.redis.get("figures")


def left_to_expire(me):
    me.redis.set(f"seen:{me.name}", 1, px=100)
    if me.redis.set("until", 1, nx=True, ex=60):
        with me.critical_section():
            me.redis.get("figures")


@pytest.mark.parametrize("worker", [until_a_minute_later, left_to_expire])
def test_a_pause_extends_past_earlier_deadlines(worker):
    def setup(lab):
        lab.redis.set("event", "2026-01-01 00:00:05")

    found = explore(worker, setup=setup, check=mutual_exclusion)
    assert (found.verdict, found.bounds.lasting) == ("violated", True)


def with_grace(me, *, seconds):
    """The end stands in the lock, and the code adds something to it, for clocks that differ."""
    until = time.time() + 60
    if not me.redis.setnx("lock", until):
        known = me.redis.get("lock")
        late = known and float(known) + seconds < time.time()
        if not late or me.redis.getset("lock", until) != known:
            return
    with me.critical_section():
        me.redis.get("figures")


@pytest.mark.parametrize("seconds", [0.01, 5])
def test_a_grace_period_in_the_code_is_discovered(seconds):
    found = explore(partial(with_grace, seconds=seconds), check=mutual_exclusion)
    assert found.verdict == "violated"
    passed = next(step for step in found.counterexample.trace.steps if step.move.kind == "t")
    assert passed.at_ms > 60_000 + seconds * 1000
