"""Estimate how often a check-then-act race occurs when two workers arrive at random.

A and B each arrive within one second, send GET at once, and send SET after a fixed gap. Sorting
these commands by time gives a schedule, which is replayed to check mutual exclusion.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping
from typing import Any

from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.replay import replay

WINDOW_MS = 1_000


def get_then_set(me: Any) -> bool:
    """Acquire the lock non-atomically, and hold it until long after the last arrival."""
    if me.redis.get("lock") is not None:
        return False
    me.redis.set("lock", me.name)
    with me.critical_section():
        me.work(seconds=10)
    return True


def collisions(
    gaps_ms: Iterable[float], *, runs: int = 10_000, seed: int = 1
) -> Mapping[float, int]:
    """Return, for each gap, the number of runs in which both workers acquired the lock.

    Args:
        gaps_ms: the delays between GET and SET to compare.
        runs: the number of random arrival pairs. Every gap uses the same pairs.
        seed: the random seed.
    """
    rng = random.Random(seed)
    arrivals = [(rng.uniform(0, WINDOW_MS), rng.uniform(0, WINDOW_MS)) for _ in range(runs)]
    verdicts: dict[str, bool] = {}
    return {gap: sum(_both_acquire(a, b, gap, verdicts) for a, b in arrivals) for gap in gaps_ms}


def schedule_of(a_ms: float, b_ms: float, gap_ms: float) -> str:
    """Return the schedule that results when A arrives at `a_ms` and B at `b_ms`."""
    times = [(a_ms, "A"), (a_ms + gap_ms, "A"), (b_ms, "B"), (b_ms + gap_ms, "B")]
    schedule = "".join(worker for _, worker in sorted(times))
    # A worker whose GET follows the other's SET finds the lock busy and sends no SET.
    return {"AABB": "AAB", "BBAA": "BBA"}.get(schedule, schedule)


def _both_acquire(a_ms: float, b_ms: float, gap_ms: float, verdicts: dict[str, bool]) -> bool:
    schedule = schedule_of(a_ms, b_ms, gap_ms)
    if schedule not in verdicts:
        trace = replay(get_then_set, schedule, check=mutual_exclusion, partial=True)
        verdicts[schedule] = trace.broken is not None
    return verdicts[schedule]
