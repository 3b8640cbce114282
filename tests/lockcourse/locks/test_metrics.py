"""Each metric is triggered by the event that it measures."""

import itertools

import fakeredis
import pytest
import redis
from prometheus_client import CollectorRegistry

from lockcourse import locks
from lockcourse.locks import Acquired, Busy, OwnerCheckedRenewal, Unknown
from tests.lockcourse.locks.metrics import LockMetrics, MeasuredLock


class Silent:
    """A client that never gets an answer."""

    def __getattr__(self, name):
        def ask(*_, **__):
            raise redis.TimeoutError("no answer")

        return ask


@pytest.fixture
def clock(monkeypatch):
    """A fake clock, in seconds, that advances only when the test changes it."""
    now = [1000.0]
    monkeypatch.setattr(locks.time, "monotonic", lambda: now[0])
    return now


@pytest.fixture
def measured(clock):
    registry, client = CollectorRegistry(), fakeredis.FakeRedis()
    metrics = LockMetrics(registry)

    def make(client=client):
        return MeasuredLock(OwnerCheckedRenewal(client, "lock", ttl_ms=100), "invoice", metrics)

    def value(name, **labels):
        return registry.get_sample_value(name, {"lock": "invoice", **labels})

    return make, value


def test_results_are_counted_by_operation_and_outcome(measured):
    make, value = measured
    lock = make()
    grant = lock.acquire().grant
    assert isinstance(lock.acquire(), Busy)
    assert isinstance(make(Silent()).acquire(), Unknown)
    lock.renew(grant)
    lock.release(grant)
    lock.release(grant)
    lock.renew(grant)
    for asked, answer in (
        ("acquire", "acquired"),
        ("acquire", "busy"),
        ("acquire", "unknown"),
        ("renew", "renewed"),
        ("renew", "lost"),
        ("release", "released"),
        ("release", "notowner"),
    ):
        assert value("lock_answers_total", asked=asked, answer=answer) == 1, (asked, answer)


def test_hold_time_and_expiry_before_release_are_recorded(measured, clock):
    make, value = measured
    lock = make()
    grant = lock.acquire().grant
    clock[0] += 0.06
    lock.release(grant)
    assert (value("lock_held_seconds_sum"), value("lock_expired_total")) == (
        pytest.approx(0.06),
        None,
    )
    grant = lock.acquire().grant
    clock[0] += 0.2
    lock.release(grant)
    assert value("lock_expired_total") == 1


def test_attempts_per_acquisition_are_recorded(measured):
    make, value = measured
    lock = make()
    assert isinstance(lock.acquire_within(itertools.count(1)), Acquired)
    assert isinstance(lock.acquire_within([1, 2, 3]), Busy)
    assert (value("lock_tries_count"), value("lock_tries_sum")) == (2, 4)
    with pytest.raises(ValueError, match="Allow at least one attempt"):
        lock.acquire_within([])


def test_rejected_writes_are_counted(measured):
    make, value = measured
    make().write_was_refused()
    assert value("lock_refused_writes_total") == 1


def test_the_hold_time_includes_the_time_before_renewals(clock):
    registry = CollectorRegistry()
    inner = OwnerCheckedRenewal(fakeredis.FakeRedis(), "lock", ttl_ms=3_600_000)
    lock = MeasuredLock(inner, "invoice", LockMetrics(registry))
    grant = lock.acquire().grant
    for seconds in (10, 0, 20):
        clock[0] += seconds
        grant = lock.renew(grant).grant
    clock[0] += 5
    lock.release(grant)
    assert registry.get_sample_value("lock_held_seconds_sum", {"lock": "invoice"}) == 35
