"""Simulate an efficiency lock: two servers start the same expensive report every night.

The report is idempotent, so it is correct with or without a lease. The lease only reduces duplicate
work. A given seed produces the same start times in both variants.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from functools import cache
from typing import Any, NamedTuple

from lockcourse.bugs.workers import Worker
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Lab
from locklab.stores import sqlite

LEASE_S, REPORT_S = 20 * 60, 12 * 60
REPORT_TEXT = "yesterday's sales"


class Night(NamedTuple):
    """How many times the report was built (`made`), and whether the result is correct."""

    made: int
    right: bool


def setup_report_table(lab: Lab) -> None:
    """Set up an empty table for the report."""
    lab.shared.files = sqlite("CREATE TABLE report (id INTEGER PRIMARY KEY, text TEXT)")


def one_report_is_stored(lab: Lab) -> str | None:
    """Exactly one report is stored, however many times it was built."""
    texts = [text for (text,) in lab.shared.files.execute("SELECT text FROM report").rows]
    return None if texts == [REPORT_TEXT] else f"expected exactly one report, but found {texts}"


def build_workers(delay_min: int, *, lease: bool) -> dict[str, Worker]:
    """Build two workers, of which B starts late. The lease is deliberately left to expire."""

    def build_report(me: Any) -> str:
        me.sleep(60 * delay_min if me.name == "B" else 0)
        if lease and not me.redis.set("report", me.token(), nx=True, ex=LEASE_S):
            return "skipped"
        me.work(REPORT_S)
        me.shared.files.execute("INSERT OR REPLACE INTO report VALUES (1, ?)", REPORT_TEXT)
        return "made"

    return {"A": build_report, "B": build_report}


@cache
def night(delay_min: int, lease: bool) -> Night:
    """Simulate one night on which B starts `delay_min` minutes after A."""
    trace = simulate(
        build_workers(delay_min, lease=lease), setup=setup_report_table, check=one_report_is_stored
    )
    notes = [note for step in trace.steps for note in step.notes]
    return Night(sum("returned 'made'" in note for note in notes), trace.broken is None)


def nights(count: int = 365, *, lease: bool, seed: int = 1) -> list[Night]:
    """Simulate `count` nights. On one in 14, a restart delays B by up to an hour."""
    return [night(delay_min, lease) for delay_min in _start_delays(count, random.Random(seed))]


def _start_delays(count: int, rng: random.Random) -> Iterator[int]:
    for _ in range(count):
        delay_min = rng.randrange(60)
        yield delay_min if rng.randrange(14) == 0 else 0
