"""Export the Prometheus metrics that the checklist's `alerts.yml` describes and uses.

This shows that an application can record each of them around a lock of `lockcourse.locks`.

How to interpret the metrics:

* More "busy" results with a stable hold time: there are more callers, or the key is too coarse.
* More "busy" results with a rising hold time: the critical section does too much work.
* Expired leases in normal operation: review the TTL and the design. A longer TTL alone only hides
  the problem.
* More "unknown" results: Redis or the network is failing. This does not indicate contention.
* Rejected writes: the resource stopped a stale holder. Find out what paused the holder.
"""

import time
from collections.abc import Iterable
from typing import Any
from weakref import WeakKeyDictionary

from prometheus_client import REGISTRY, CollectorRegistry, Counter, Histogram

from lockcourse.locks import Acquisition, Busy, Grant, Release, Renewal, Renewed


class LockMetrics:
    """The metrics shared by all locks in an application. Create one instance at startup.

    Args:
        registry: the Prometheus registry to add them to.
    """

    def __init__(self, registry: CollectorRegistry = REGISTRY) -> None:
        # The label "asked" is the operation (acquire, renew or release), and "answer" is its result
        # (acquired, busy, unknown, failed, released, notowner, renewed or lost).
        self.answers = Counter(
            "lock_answers",
            "Lock operations by result; unknown means that no reply arrived.",
            ["lock", "asked", "answer"],
            registry=registry,
        )
        self.tries = Histogram(
            "lock_tries",
            "Number of tries per acquisition attempt.",
            ["lock"],
            buckets=(1, 2, 3, 5, 10, 20, 50),
            registry=registry,
        )
        self.held = Histogram(
            "lock_held_seconds",
            "Time from the acquire request to the release.",
            ["lock"],
            registry=registry,
        )
        self.expired = Counter(
            "lock_expired",
            "Leases that expired before the work finished.",
            ["lock"],
            registry=registry,
        )
        self.refused_writes = Counter(
            "lock_refused_writes",
            "Stale writes that the protected resource rejected.",
            ["lock"],
            registry=registry,
        )


class MeasuredLock:
    """Wraps a lock and records metrics for its operations.

    Args:
        lock: a lock from `lockcourse.locks`.
        name: the type of resource, such as "invoice". Do not include an ID, because Prometheus
            keeps a time series for each label value.
    """

    def __init__(self, lock: Any, name: str, metrics: LockMetrics) -> None:
        self._lock, self._name, self._metrics = lock, name, metrics
        # Renewal resets `sent_at`. The keys are weak because a lost lease may never be released.
        self._acquired_at: WeakKeyDictionary[Grant, float] = WeakKeyDictionary()

    def acquire(self, *again: Any) -> Acquisition:
        result: Acquisition = self._lock.acquire(*again)
        self._count("acquire", result)
        return result

    def acquire_within(self, tries: Iterable[int]) -> Acquisition:
        """Retry while the lock is busy, as in `acquire_within(tries(budget_ms=2_000))`."""
        attempts, result = 0, None
        for _ in tries:
            result, attempts = self.acquire(), attempts + 1
            if not isinstance(result, Busy):
                break
        if result is None:
            raise ValueError("acquire_within: `tries` is empty. Allow at least one attempt.")
        self._metrics.tries.labels(self._name).observe(attempts)
        return result

    def renew(self, grant: Grant) -> Renewal:
        result: Renewal = self._lock.renew(grant)
        if isinstance(result, Renewed):
            acquired_at = self._acquired_at.get(grant, grant.sent_at)
            self._acquired_at.pop(result.grant, None)  # an equal, older grant must not stay the key
            self._acquired_at[result.grant] = acquired_at
        self._count("renew", result)
        return result

    def release(self, grant: Grant) -> Release:
        acquired_at = self._acquired_at.get(grant, grant.sent_at)
        self._metrics.held.labels(self._name).observe(time.monotonic() - acquired_at)
        if grant.remaining_ms() <= 0:
            self._metrics.expired.labels(self._name).inc()
        result: Release = self._lock.release(grant)
        self._count("release", result)
        return result

    def write_was_refused(self) -> None:
        """Record a rejected stale write, such as a fenced UPDATE that affected no rows."""
        self._metrics.refused_writes.labels(self._name).inc()

    def _count(self, operation: str, result: object) -> None:
        self._metrics.answers.labels(self._name, operation, type(result).__name__.lower()).inc()
