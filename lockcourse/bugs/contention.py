"""A discrete-event simulation of requests that compete for one lock and a pool of workers.

It shows trends, and does not predict the latency of a real system. Requests arrive independently
at random times. Each occupies a worker (a slot) while it runs and while it sleeps between retries.

Time is in whole milliseconds, as in the checker. Commands take no time, workers never crash, and
retries use the backoff of `lockcourse.locks.retries.tries`.
"""

import math
import random
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, fields
from functools import lru_cache
from heapq import heapify, heappop, heappush
from typing import Any

from locklab.engine.model.errors import LabkitError

BACKOFF_BASE_MS, BACKOFF_CAP_MS = 50, 1_000  # as in `lockcourse.locks.retries.tries`


@dataclass(slots=True)
class Job:
    """One request. `Pool.run` fills in the fields from `assigned_ms` onward. Times are in ms.

    Attributes:
        arrival_ms: the arrival time.
        work_ms: the duration of the work.
        needs_lock: whether it needs the lock as well as a slot.
        assigned_ms: when it was assigned a slot.
        started_ms: when its work started, or None if it gave up.
        finished_ms: when it freed the slot.
        attempts: the number of attempts to acquire the lock.
        lease_expired: whether its lease expired before the work was done.
    """

    arrival_ms: int
    work_ms: int
    needs_lock: bool = True
    assigned_ms: int = 0
    started_ms: int | None = None
    finished_ms: int = 0
    attempts: int = 0
    lease_expired: bool = False


class Pool:
    """The event loop for a pool of worker slots that share one lock.

    Args:
        budget_ms: how long a job retries a busy lock while occupying its slot; 0 means fail fast.
        queue: whether jobs instead wait for the lock in a FIFO queue, without occupying a slot.
        jitter: returns a random factor between 0 and 1 for a job's next backoff delay.
    """

    def __init__(
        self,
        *,
        slots: int,
        ttl_ms: int,
        budget_ms: float,
        queue: bool,
        jitter: Callable[[Job], float],
    ) -> None:
        self._free_slots, self._ttl_ms, self._jitter = slots, ttl_ms, jitter
        self._budget_ms, self._queue = budget_ms, queue
        self._locked_until = 0
        self._slot_queue: deque[Job] = deque()
        self._lock_queue: deque[Job] = deque()
        self._events: list[tuple[int, int, Callable[[int, Job], None], Job]] = []
        self._sequence = 0

    def run(self, jobs: Iterable[Job]) -> None:
        """Simulate until every job has finished or given up, updating the jobs in place."""
        self._events = [
            (job.arrival_ms, number, self._arrive, job) for number, job in enumerate(jobs)
        ]
        self._sequence = len(self._events)
        heapify(self._events)
        while self._events:
            now, _, handler, job = heappop(self._events)
            handler(now, job)

    def _schedule(self, at_ms: int, handler: Callable[[int, Job], None], job: Job) -> None:
        self._sequence += 1
        heappush(self._events, (at_ms, self._sequence, handler, job))

    def _arrive(self, now: int, job: Job) -> None:
        (self._lock_queue if job.needs_lock and self._queue else self._slot_queue).append(job)
        self._assign_slots(now, job)

    def _assign_slots(self, now: int, _: Job) -> None:
        while self._free_slots:
            if self._lock_queue and now >= self._locked_until:
                job = self._lock_queue.popleft()
            elif self._slot_queue:
                job = self._slot_queue.popleft()
            else:
                return
            self._free_slots -= 1
            job.assigned_ms = now
            (self._try_acquire if job.needs_lock else self._start_work)(now, job)

    def _try_acquire(self, now: int, job: Job) -> None:
        job.attempts += 1
        if now >= self._locked_until:
            expires_at = now + self._ttl_ms + 1  # a key set with PX 100 still exists at 100 ms
            job.lease_expired = now + job.work_ms >= expires_at
            self._locked_until = min(now + job.work_ms, expires_at)
            if job.lease_expired and self._queue:
                self._schedule(expires_at, self._assign_slots, job)
            self._start_work(now, job)
            return
        # The exponent stops at 10, where the delay is already above the cap.
        backoff = self._jitter(job) * min(
            BACKOFF_CAP_MS, BACKOFF_BASE_MS << min(job.attempts - 1, 10)
        )
        if self._budget_ms and now + backoff <= job.assigned_ms + self._budget_ms:
            self._schedule(now + math.ceil(backoff), self._try_acquire, job)
        else:
            self._finish(now, job)

    def _start_work(self, now: int, job: Job) -> None:
        job.started_ms = now
        self._schedule(now + job.work_ms, self._finish, job)

    def _finish(self, now: int, job: Job) -> None:
        job.finished_ms = now
        self._free_slots += 1
        self._assign_slots(now, job)


# -- queueing formulas, for comparison with the simulation ----------------------------------------
#
# These assume Poisson arrivals (no bursts or retries), enough workers, and leases that outlast the
# work. A queue also needs a utilization below 1. Retrying with backoff has no such formula. It is
# slower than queueing, because the lock can be free while every waiter is asleep.


def load(arrivals_per_s: float, hold_ms: float) -> float:
    """Return the lock's utilization: the arrival rate times the mean hold time."""
    return arrivals_per_s * hold_ms / 1_000


# -- settings and results -------------------------------------------------------------------------

OTHER_WORK_MS = 50  # duration of a request that needs no lock
#: Chosen so that the default settings generate close to the expected amount of work.
SEED = 114
SAMPLES = 120  # how many times the busy workers are counted during a simulation

#: Setting -> (description, minimum, maximum, unit).
_LIMITS = {
    "arrivals_per_s": ("the arrival rate", 0.01, 100, " per second"),
    "hold_ms": ("the mean hold time", 1, 60_000, " ms"),
    "budget_ms": ("the retry budget", 0, 600_000, " ms (0 means fail fast)"),
    "ttl_ms": ("the TTL", 50, 86_400_000, " ms"),
    "workers": ("the pool size", 1, 1_000, ""),
    "others_per_s": ("the arrival rate of other requests", 0, 100, " per second"),
    "spread": ("the relative standard deviation of the hold time", 0, 1, ""),
    "seconds": ("the duration", 1, 100_000, " s"),
}


@dataclass(frozen=True)
class Setting:
    """The parameters of a simulation.

    Attributes:
        arrivals_per_s: requests per second that need the lock.
        hold_ms: the mean hold time.
        budget_ms: how long a request retries a busy lock; 0 means fail fast.
        queue: whether requests wait in a queue instead, without occupying a worker.
        ttl_ms: the lock's TTL. A request that outlives it continues without the lock.
        workers: the pool size.
        others_per_s: requests per second that need a worker but no lock.
        spread: the standard deviation of the hold time, divided by its mean.
        seconds: how long requests keep arriving.
        seed: the random seed.
    """

    arrivals_per_s: float = 8
    hold_ms: float = 100
    budget_ms: float = 2_000
    queue: bool = False
    ttl_ms: float = 1_000
    workers: int = 8
    others_per_s: float = 8
    spread: float = 1.0
    seconds: float = 60
    seed: int = SEED

    def __post_init__(self) -> None:
        for name, (label, minimum, maximum, unit) in _LIMITS.items():
            value = getattr(self, name)
            is_number = isinstance(value, int | float) and not isinstance(value, bool)
            if not is_number or not minimum <= value <= maximum:
                raise LabkitError(
                    f"{name}={value!r}: {label} must be a number "
                    f"from {minimum:g} to {maximum:,}{unit}."
                )

    @property
    def load(self) -> float:
        """The lock's utilization if no request gives up."""
        return load(self.arrivals_per_s, self.hold_ms)

    def jobs(self) -> Iterator[Job]:
        """Generate reproducible requests. Changing the hold time does not affect arrivals."""
        rng, minimum_ms = random.Random(f"work {self.seed}"), self.hold_ms * (1 - self.spread)
        for arrival_ms in self._arrivals(self.arrivals_per_s, "arrivals"):
            work = minimum_ms + rng.expovariate(1) * self.hold_ms * self.spread
            yield Job(arrival_ms, max(1, round(work)))
        for arrival_ms in self._arrivals(self.others_per_s, "others"):
            yield Job(arrival_ms, OTHER_WORK_MS, needs_lock=False)

    def _arrivals(self, per_s: float, label: str) -> Iterator[int]:
        rng, at = random.Random(f"{label} {self.seed}"), 0.0
        while per_s and (at := at + rng.expovariate(1) * 1_000 / per_s) < self.seconds * 1_000:
            yield int(at)


@dataclass(frozen=True)
class Waits:
    """Statistics of the time from a request's arrival to the start of its work, in ms."""

    mean: float
    p50: int
    p95: int

    @classmethod
    def of(cls, jobs: Sequence[Job]) -> Waits:
        waits = sorted(
            job.started_ms - job.arrival_ms for job in jobs if job.started_ms is not None
        ) or [0]
        p50, p95 = (waits[math.ceil(q * len(waits)) - 1] for q in (0.5, 0.95))
        return cls(sum(waits) / len(waits), p50, p95)


@dataclass(frozen=True)
class Contention:
    """The result of a simulation.

    Attributes:
        arrivals, done, gave_up: requests for the lock that arrived, completed and gave up.
        expired_leases: requests that outlived their lease.
        attempts: attempts to acquire the lock.
        waits, other_waits: waiting times of completed requests, with and without the lock.
        busy: samples of (working, waiting) worker counts at regular intervals.
    """

    setting: Setting
    arrivals: int
    done: int
    expired_leases: int
    attempts: int
    waits: Waits
    other_waits: Waits
    busy: tuple[tuple[int, int], ...]

    @property
    def gave_up(self) -> int:
        return self.arrivals - self.done

    @property
    def waiting(self) -> float:
        """How many workers did nothing but wait for the lock, on average."""
        return sum(waiting for _, waiting in self.busy) / len(self.busy)

    def __str__(self) -> str:
        setting = self.setting
        sentences = [f"Utilization: {setting.load:.0%}."]
        if setting.load >= 1:
            sentences.append("The lock is overloaded.")
        sentences.append(
            f"Of {self.arrivals} requests for the lock, {self.done} completed "
            f"and {self.gave_up} gave up."
        )
        if self.expired_leases:
            sentences.append(f"The lease expired during {self.expired_leases} of them.")
        sentences.append(f"Completed requests {_describe_waits(self.waits)}.")
        sentences.append(
            f"On average, {self.waiting:.1f} of {setting.workers} workers were waiting."
        )
        if setting.others_per_s:
            sentences.append(f"Requests that need no lock {_describe_waits(self.other_waits)}.")
        return " ".join(sentences)

    __repr__ = __str__


def _describe_waits(waits: Waits) -> str:
    if not waits.p95:
        return "rarely waited" if waits.mean else "never waited"
    return f"waited {waits.mean:,.0f} ms on average (p95: {waits.p95:,} ms)"


def contend(**setting: Any) -> Contention:
    """Simulate requests that compete for one lock. See `Setting` for the arguments.

    Raises:
        LabkitError: if a setting is unknown or out of range.
    """
    known = [field.name for field in fields(Setting)]
    for name in setting:
        if name not in known:
            raise LabkitError(f"contend has no setting {name!r}. Use: {', '.join(known)}.")
    return _run(Setting(**setting))


@lru_cache(1_000)  # sliders revisit the same settings
def _run(setting: Setting) -> Contention:
    jobs, rng = list(setting.jobs()), random.Random(f"pauses {setting.seed}")
    pool = Pool(
        slots=setting.workers,
        ttl_ms=round(setting.ttl_ms),
        queue=setting.queue,
        budget_ms=setting.budget_ms,
        jitter=lambda _: rng.random(),
    )
    pool.run(jobs)
    locking = [job for job in jobs if job.needs_lock]
    done = [job for job in locking if job.started_ms is not None]
    end_ms = setting.seconds * 1_000
    return Contention(
        setting,
        len(locking),
        len(done),
        sum(job.lease_expired for job in done),
        sum(job.attempts for job in locking),
        Waits.of(done),
        Waits.of([job for job in jobs if not job.needs_lock]),
        tuple(_sample_workers(jobs, end_ms)),
    )


def _sample_workers(jobs: Sequence[Job], end_ms: float) -> Iterator[tuple[int, int]]:
    """Yield (working, waiting) worker counts at evenly spaced times."""
    # changes[i] is the change in [working, waiting] between samples i - 1 and i.
    changes = [[0, 0] for _ in range(SAMPLES + 1)]
    for job in jobs:
        began = job.finished_ms if job.started_ms is None else job.started_ms
        for kind, start, end in ((0, began, job.finished_ms), (1, job.assigned_ms, began)):
            first, after = (min(SAMPLES, math.ceil(at * SAMPLES / end_ms)) for at in (start, end))
            changes[first][kind] += 1
            changes[after][kind] -= 1
    working = waiting = 0
    for working_delta, waiting_delta in changes[:SAMPLES]:
        working, waiting = working + working_delta, waiting + waiting_delta
        yield working, waiting
