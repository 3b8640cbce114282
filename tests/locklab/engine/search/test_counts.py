"""Exact schedule counts, which change if a schedule is missed or counted twice."""

from math import factorial

import pytest

from locklab import explore, mutual_exclusion, replay
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.markers import needs_bytecode_analysis
from tests.locklab.engine.programs import (
    anything,
    counting,
    look_then_take,
    withdrawal,
    without_lock,
)

pytestmark = pytest.mark.slow

# workers, pauses -> schedules, violating (from the checker's specification)
TABLE = [
    ("AB", 0, 514, 240),
    ("AB", 1, 3_380, 1_648),
    ("ABC", 0, 4_601_694, 3_729_720),
    ("ABC", 1, 42_491_574, 34_808_448),
]


@pytest.mark.parametrize("workers, pauses, schedules, violating", TABLE)
@pytest.mark.parametrize("symmetry", [False, True], ids=["each worker", "symmetry"])
def test_exact_schedule_counts_of_a_naive_lock(workers, pauses, schedules, violating, symmetry):
    found = explore(
        withdrawal(),
        check=money_is_right,
        workers=workers,
        setup=account,
        pauses=pauses,
        symmetry=symmetry,
    )
    assert (found.schedules, found.violating) == (schedules, violating)
    assert found.exact


@needs_bytecode_analysis
def test_symmetry_visits_fewer_states():
    each, together = (
        explore(withdrawal(), check=money_is_right, workers="ABC", setup=account, symmetry=symmetry)
        for symmetry in (False, True)
    )
    assert (each.states, each.runs) == (6_020, 42)  # one run per leaf of the reply trees
    assert together.states < each.states
    assert together.counterexample.schedule == each.counterexample.schedule


def test_symmetry_applies_only_to_workers_with_the_same_function():
    one, other = counting(2), counting(2)
    for mapping in ({"A": one, "B": one, "C": other}, {"A": one, "B": other, "C": other}):
        found = explore(mapping, check=anything, pauses=0, symmetry=True)
        assert found.schedules == factorial(6) // 2**3


def test_without_pexpire_148_schedules_and_72_lose_money():
    found = explore(withdrawal(ttl_ms=None), check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (148, 72)


def test_without_a_lock_four_of_six_lose_money():
    found = explore(without_lock, check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (6, 4)


def test_400_of_514_schedules_violate_mutual_exclusion():
    """The critical section starts after PEXPIRE, once the lock has its TTL."""
    found = explore(withdrawal(), check=mutual_exclusion, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (514, 400)
    assert str(found.counterexample.schedule) == "A B B B A A"


def test_losing_money_implies_a_mutual_exclusion_violation():
    """The 240 that lose money are among the 400 violations. The other 160 are right by luck."""
    both = explore(withdrawal(), check=[mutual_exclusion, money_is_right], setup=account, pauses=0)
    assert both.violating == 400


def test_entering_the_critical_section_after_set_adds_80_violations():
    found = explore(withdrawal(section_from="set"), check=mutual_exclusion, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (514, 480)
    assert str(found.counterexample.schedule) == "A B B A"


def test_the_get_set_lock_fails_in_four_steps():
    """`A B A B` and `A B B A` both fail, and the one with fewer context switches is reported."""
    found = explore(look_then_take, check=mutual_exclusion, pauses=0)
    assert str(found.counterexample.schedule) == "A B B A"
    reason = "A and B are both in the critical section"
    for schedule in ("A B A B", "A B B A", "B A A B", "B A B A"):
        trace = replay(look_then_take, schedule, check=mutual_exclusion, partial=True)
        assert set(trace.broken.split()) == set(reason.split())


@pytest.mark.parametrize(
    "workers, commands, schedules",
    [("AB", 5, 252), ("ABC", 4, 34_650), ("ABCDE", 2, 113_400)],
)
@pytest.mark.parametrize("symmetry", [False, True], ids=["each worker", "symmetry"])
def test_the_schedule_count_of_independent_commands_is_multinomial(
    workers, commands, schedules, symmetry
):
    assert schedules == factorial(commands * len(workers)) // factorial(commands) ** len(workers)
    found = explore(
        counting(commands), check=anything, workers=workers, pauses=0, symmetry=symmetry
    )
    assert (found.schedules, found.violating) == (schedules, 0)
    assert found.verdict == "holds within bounds"
