"""Send traffic through the reader's lock function during an incident, and collect its metrics.

Purchases arrive at random but repeatable times, and the next idle worker takes each one. The
incident begins halfway through. The reader's function records the lock's metrics. It cannot see
the purchases that queue for a worker, so the simulation counts those that are not yet served.
"""

import inspect
import math
import random
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
from functools import partial
from typing import NamedTuple

import redis.exceptions

from locklab.engine.model.commands import Ended
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import first_lines
from locklab.engine.model.trace import Trace
from locklab.engine.run_once import run_once
from locklab.engine.runtime.handles import Me

#: Its arguments are `me`, `key`, `work` and `record`.
MeasuredLock = Callable[[Me, str, Callable[[], None], Callable[..., None]], object]

DURATION_S = 60
_WORKERS = "ABCDEF"
#: A worker's least time between two purchases. Without it, a worker would reacquire the lock at the
#: instant of its release, so those that poll would never get it, and never record their wait.
_TURNAROUND_S = 0.1
_PURCHASES_PER_S = 4
_PRODUCTS = 20
_SLOW_SHARE = 0.2
_CLEAR_EVERY_S = 2
#: Enough for every worker to poll a busy lock all the time, at redis-py's default rate.
_MAX_STEPS_PER_S = 200
_MAX_PRINTED_LINES = 5
_COUNTERS = ("acquired", "busy", "lost", "error")
_DURATIONS = ("wait", "held", "ttl")


class Incident(Enum):
    """The values are the dashboards' numbers, to which the chapter's answers refer."""

    CLEARED_CACHE = 1
    COARSE_KEY = 2
    SLOW_CALL = 3
    OUTAGE = 4


class Sample(NamedTuple):
    at_s: float
    name: str
    value: float


@dataclass(frozen=True)
class Metrics:
    """What happened during a run, or a part of it.

    Attributes:
        samples: the calls of `record`, in order.
        backlog: at each whole second, how many purchases have arrived but are not yet served.
            A purchase is served once its work begins, or the function ends without doing it.
    """

    samples: list[Sample]
    backlog: dict[int, int] = field(default_factory=dict)

    def record(self, me: Me, name: str, seconds: float | None = None) -> None:
        if name not in _COUNTERS + _DURATIONS:
            names = ", ".join(map(repr, _COUNTERS + _DURATIONS))
            raise LabkitError(f"The dashboards have no metric {name!r}. Record one of {names}.")
        if name in _COUNTERS and seconds is not None:
            raise LabkitError(f"record({name!r}) counts one event, so give it no value.")
        if name in _DURATIONS and not (isinstance(seconds, int | float) and seconds >= 0):
            raise LabkitError(f"record({name!r}, ...) needs 0 or more seconds, not {seconds!r}.")
        self.samples.append(Sample(me.now(), name, 1 if seconds is None else seconds))

    def between(self, start_s: float, end_s: float) -> Metrics:
        return Metrics(
            [sample for sample in self.samples if start_s <= sample.at_s < end_s],
            {at_s: count for at_s, count in self.backlog.items() if start_s <= at_s <= end_s},
        )

    @property
    def not_served(self) -> int:
        """The number of purchases that are still waiting at the end."""
        return self.backlog[max(self.backlog)] if self.backlog else 0

    def times(self, name: str) -> list[float]:
        return [sample.at_s for sample in self.samples if sample.name == name]

    def values(self, name: str) -> list[float]:
        return [sample.value for sample in self.samples if sample.name == name]

    def __str__(self) -> str:
        acquired, busy, lost, errors = (len(self.times(name)) for name in _COUNTERS)
        parts = [f"{acquired} acquired, {busy} busy, {lost} lost, {errors} errors"]
        if held := self.values("held"):
            median, p99 = _percentile(held, 0.5), _percentile(held, 0.99)
            parts.append(f"median hold {median:.1f} s, p99 {p99:.1f} s")
        else:
            parts.append("no hold times")
        if waits := self.values("wait"):
            parts.append(f"p99 wait {_percentile(waits, 0.99):.1f} s")
        if self.not_served:
            parts.append(f"{self.not_served} not served")
        return "; ".join(parts)


def _percentile(values: list[float], share: float) -> float:
    return sorted(values)[math.ceil(share * len(values)) - 1]


class _Purchase(NamedTuple):
    at_s: float
    key: str
    work_s: float


def measure(with_lock: MeasuredLock, incident: Incident, duration_s: int = DURATION_S) -> Metrics:
    """Return what `with_lock` records. Raise its exceptions, except connection and lock errors."""
    _validate(with_lock)
    metrics, onset_s = Metrics([]), duration_s // 2
    purchases = list(_purchases(incident, onset_s, duration_s))
    queue = iter(purchases)
    served_s: dict[_Purchase, float] = {}

    def work(me: Me, purchase: _Purchase) -> None:
        served_s.setdefault(purchase, me.now())
        me.work(purchase.work_s)

    def serve(me: Me) -> None:
        record = partial(metrics.record, me)
        for purchase in queue:
            if me.now() >= duration_s:
                return
            me.sleep(max(_TURNAROUND_S, purchase.at_s - me.now()))
            with suppress(redis.exceptions.ConnectionError, redis.exceptions.LockError):
                with_lock(me, purchase.key, partial(work, me, purchase), record)
            served_s.setdefault(purchase, me.now())

    def clear_cache(me: Me) -> None:
        for at_s in range(onset_s, duration_s, _CLEAR_EVERY_S):
            me.sleep(at_s - me.now())
            me.redis.flushdb()

    workers = dict.fromkeys(_WORKERS, serve)
    if incident is Incident.CLEARED_CACHE:
        workers["Z"] = clear_cache
    outage = (onset_s, math.inf) if incident is Incident.OUTAGE else None
    trace = run_once(workers, outage=outage, moves_max=_MAX_STEPS_PER_S * duration_s)
    for line in first_lines(trace.output.splitlines(), _MAX_PRINTED_LINES):
        print(line)
    _check_ended(trace)
    for second in range(duration_s + 1):
        metrics.backlog[second] = sum(
            each.at_s < second < served_s.get(each, math.inf) for each in purchases
        )
    return metrics.between(0, duration_s)


def _purchases(incident: Incident, onset_s: int, end_s: int) -> Iterator[_Purchase]:
    rng, at_s = random.Random(20), 0.0
    while (at_s := at_s + rng.expovariate(_PURCHASES_PER_S)) < end_s:
        key, work_s = f"lock:stock:{rng.randrange(_PRODUCTS)}", rng.uniform(0.2, 0.4)
        makes_call = rng.random() < _SLOW_SHARE
        if at_s >= onset_s and incident is Incident.COARSE_KEY:
            key = "lock:stock"
        if at_s >= onset_s and incident is Incident.SLOW_CALL and makes_call:
            work_s += 0.5 + 3 * (at_s - onset_s) / (end_s - onset_s)  # It keeps getting slower.
        yield _Purchase(at_s, key, work_s)


def _validate(with_lock: MeasuredLock) -> None:
    is_plain = not (
        inspect.iscoroutinefunction(with_lock) or inspect.isgeneratorfunction(with_lock)
    )
    if not callable(with_lock) or not is_plain:
        raise LabkitError(
            "The dashboards need an ordinary function, such as "
            "def with_measured_lock(me, key, work, record). Pass it without calling it."
        )


def _check_ended(trace: Trace) -> None:
    ended = [pending for pending in trace.pending.values() if isinstance(pending, Ended)]
    for worker in ended:
        if worker.error:
            raise worker.error
    if len(ended) < len(trace.pending):
        raise LabkitError(
            "Some purchases did not finish, so the simulation was stopped. Give every wait and "
            "retry loop in your function a time limit, and sleep at least 0.1 s between attempts."
        )
