"""Calculate when an expiring lease causes a lost update.

Each worker acquires the lock, reads a counter, works, and writes the counter plus one. Worker A
pauses just before its write. The next worker acquires the lock as soon as it is released or
expires.

The result is computed directly so that it can follow a slider. Tests compare it with the simulator.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from lockcourse.locks import SHORTEST_TTL_MS
from locklab.engine.model.errors import LabkitError

WORKER_NAMES = "ABCD"
DURATION_MAX_MS = 86_400_000  # one day


@dataclass(frozen=True)
class CriticalSection:
    """One worker's time in the critical section. Times are in ms.

    Attributes:
        worker: the worker's name.
        enter_ms: when it acquires the lock and reads the counter.
        leave_ms: when it writes the counter and releases the lock.
        expiry_ms: the first millisecond at which its lease would have expired.
        read, wrote: the counter values that it read and wrote.
    """

    worker: str
    enter_ms: int
    leave_ms: int
    expiry_ms: int
    read: int
    wrote: int

    @property
    def is_stale(self) -> bool:
        """Whether the write is stale, because the lease had already expired."""
        return self.leave_ms >= self.expiry_ms


@dataclass(frozen=True)
class Run:
    """The outcome for all workers. `str` describes it in prose.

    Attributes:
        lost: the names of the workers whose increments were overwritten, such as "BC".
    """

    ttl_ms: int
    pause_ms: int
    work_ms: int
    sections: tuple[CriticalSection, ...]
    lost: str

    @property
    def overlaps(self) -> list[tuple[str, int, int]]:
        """The overlaps in the critical section, as (worker names, start, end)."""
        instants = sorted(
            {t for section in self.sections for t in (section.enter_ms, section.leave_ms)}
        )
        spans: list[tuple[str, int, int]] = []
        for start, end in zip(instants, instants[1:], strict=False):
            names = "".join(
                s.worker for s in self.sections if s.enter_ms <= start and end <= s.leave_ms
            )
            if len(names) > 1:
                spans.append((names, start, end))
        return spans

    @property
    def end_ms(self) -> int:
        """The time of the last write."""
        return max(section.leave_ms for section in self.sections)

    def __str__(self) -> str:
        first = self.sections[0]
        sentences = [
            f"{s.worker}'s lease expires after {self.ttl_ms:,} ms, "
            f"but {s.worker} still writes at {s.leave_ms:,} ms."
            for s in self.sections
            if s.is_stale
        ]
        if not sentences:
            sentences = [
                f"No write is stale: A writes at {first.leave_ms:,} ms, and its lease lasts "
                f"{self.ttl_ms:,} ms."
            ]
        spans = [
            f"{_join_names(names)} from {start:,} to {end:,} ms"
            for names, start, end in self.overlaps
        ]
        sentences += [f"Overlap in the critical section: {', '.join(spans)}."] * bool(spans)
        crash = f"If A crashed instead, the lock would stay blocked for {self.ttl_ms:,} ms."
        return " ".join([*sentences, self._describe_result(), crash])

    __repr__ = __str__

    def _describe_result(self) -> str:
        n = len(self.sections)
        if n == 1:
            return "There is no other worker, so no update is lost."
        summary = f"{n} workers each added 1, and the count is {n - len(self.lost)}."
        return (
            f"The work of {_join_names(self.lost)} is overwritten: {summary}"
            if self.lost
            else f"No update is lost: {summary}"
        )


def lease_run(
    *, ttl_ms: Any = 300, pause_ms: Any = 600, work_ms: Any = 200, workers: Any = 2
) -> Run:
    """Calculate the outcome when all workers request the lock at time 0.

    Raises:
        LabkitError: if an argument is not an integer or is out of range.
    """
    ttl_note = " ms. A shorter lease can expire before the server's reply arrives"
    ttl = _validate_integer("ttl_ms", ttl_ms, "a lease", SHORTEST_TTL_MS, unit=ttl_note)
    count = _validate_integer("workers", workers, "the number of workers", 1, len(WORKER_NAMES), "")
    pause = _validate_integer("pause_ms", pause_ms, "a pause", 0)
    return _run(ttl, pause, _validate_integer("work_ms", work_ms, "work", 1), count)


@lru_cache(1_000)
def _run(ttl: int, pause: int, work: int, count: int) -> Run:
    times: list[tuple[str, int, int, int]] = []
    free_at = 0
    for worker in WORKER_NAMES[:count]:
        leave = free_at + work + (pause if worker == "A" else 0)
        expires_at = free_at + ttl + 1  # a key set with PX 100 still exists at 100 ms
        times.append((worker, free_at, leave, expires_at))
        free_at = min(leave, expires_at)
    sections, lost = _apply_increments(times)
    return Run(ttl, pause, work, sections, lost)


def _apply_increments(
    times: list[tuple[str, int, int, int]],
) -> tuple[tuple[CriticalSection, ...], str]:
    """Return each worker's `CriticalSection`, and the names of the workers whose updates were lost.

    `times` holds (worker, enter, leave, expiry). The counter is represented by the set of workers
    whose increments it includes.
    """
    read: dict[str, set[str]] = {}
    wrote: dict[str, set[str]] = {}
    counted_workers: set[str] = set()
    events = [(enter, worker, False) for worker, enter, _, _ in times]
    events += [(leave, worker, True) for worker, _, leave, _ in times]
    for _, worker, is_write in sorted(events):  # ties are broken by worker name
        if is_write:
            counted_workers = wrote[worker] = read[worker] | {worker}
        else:
            read[worker] = counted_workers
    sections = tuple(
        CriticalSection(worker, enter, leave, expires_at, len(read[worker]), len(wrote[worker]))
        for worker, enter, leave, expires_at in times
    )
    return sections, "".join(sorted({worker for worker, *_ in times} - counted_workers))


def _join_names(names: str) -> str:
    return " and ".join([", ".join(names[:-1]), names[-1]]) if names[1:] else names


def _validate_integer(
    name: str,
    value: Any,
    description: str,
    minimum: int,
    maximum: int = DURATION_MAX_MS,
    unit: str = " ms",
) -> int:
    if (
        isinstance(value, bool)
        or not isinstance(value, int | float)
        or value != value // 1
        or not (minimum <= value <= maximum)
    ):
        raise LabkitError(
            f"{name}={value!r}: {description} must be a whole number "
            f"from {minimum} to {maximum:,}{unit}."
        )
    return int(value)
