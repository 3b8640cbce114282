"""Handling a contended lock: backoff, queue routing, key checks and invalid settings."""

import ast
import math
import sys
from pathlib import Path

import pytest

from lockcourse.locks import Acquired, CompareAndDelete, retries
from lockcourse.locks.retries import tries
from locklab import explore, mutual_exclusion, simulate


def asked_at(**settings):
    """When a worker asks that is always told retries, in ms."""

    def asks(me):
        for _ in tries(**settings):
            me.redis.exists("lock")

    return [
        step.at_ms
        for step in simulate(asks, workers="A").steps
        if step.command != "" and "EXISTS" in step.command
    ]


def test_backoff_respects_its_cap_and_budget():
    at = asked_at(budget_ms=5_000)
    pauses = [after - before for before, after in zip(at, at[1:], strict=False)]
    assert at[0] == 0 and at[-1] <= 5_000 and len(pauses) > 5
    assert all(pause <= min(1_000, 50 * 2**n) for n, pause in enumerate(pauses))
    assert len(set(pauses)) > 3, "they are random"
    assert 5_000 - at[-1] <= 1_000, "it goes on while a pause fits"


def test_jitter_spreads_out_retries():
    def asks(me):
        for _ in tries(budget_ms=1_000):
            me.redis.exists("lock")

    steps = simulate(asks, workers="AB").steps
    later = [step.at_ms for step in steps if step.move.worker and step.at_ms]
    assert len(later) == len(set(later)) > 4


def test_retrying_workers_all_acquire_the_lock():
    def holds(me):
        lock = CompareAndDelete(me.redis, "lock", ttl_ms=100, token=me.token)
        for _ in tries(budget_ms=1_000):
            got = lock.acquire()
            if isinstance(got, Acquired):
                with me.critical_section():
                    me.work(0.05)
                lock.release(got.grant)
                return "done"
        return "busy"

    found = explore(holds, check=[mutual_exclusion, all_are_done], pauses=0)
    assert found.verdict == "holds within bounds"


def all_are_done(lab):
    return None if set(lab.returned.values()) == {"done"} else str(dict(lab.returned))


@pytest.mark.parametrize(
    ("settings", "part"),
    [
        ({"budget_ms": 0}, "To fail fast, make a single attempt without tries()"),
        ({"budget_ms": None}, "one lock could block all of your workers"),
        ({"budget_ms": math.inf}, "budget_ms=inf: the retry budget must be a finite number"),
        ({"budget_ms": -1}, "above 0"),
        ({"cap_ms": None}, "cap_ms=None"),
        ({"cap_ms": math.inf}, "the twentieth may last seven hours"),
        ({"base_ms": 0}, "base_ms=0"),
        ({"base_ms": 2_000}, "no more than cap_ms=1000"),
    ],
)
def test_invalid_settings_fail_before_the_first_attempt(settings, part):
    with pytest.raises(ValueError) as error:
        next(tries(**settings))
    assert part in str(error.value)


def test_the_module_imports_only_the_standard_library():
    """Users can copy the module into their own project."""
    tree = ast.parse(Path(retries.__file__).read_text("utf-8"))
    names = [node.module for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)]
    names += [
        alias.name
        for node in ast.walk(tree)
        if isinstance(node, ast.Import)
        for alias in node.names
    ]
    assert {name.partition(".")[0] for name in names} <= sys.stdlib_module_names
