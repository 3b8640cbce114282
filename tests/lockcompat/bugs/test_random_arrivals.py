import pytest

from lockcompat.bugs.random_arrivals import WINDOW_MS, collisions, get_then_set, schedule_of
from locklab import explore, mutual_exclusion


def test_get_then_set_fails_in_four_of_six_schedules():
    found = explore(get_then_set, check=mutual_exclusion, pauses=0)
    assert (found.schedules, found.violating) == (6, 4)


def test_collisions_grow_with_the_gap_as_predicted():
    """Two arrivals are less than g apart with probability 1 - (1 - g/window)^2."""
    hits = collisions([0, 1, 50, 200], runs=10_000, seed=1)
    assert hits[0] == 0
    for gap in (1, 50, 200):
        expected = 10_000 * (1 - (1 - gap / WINDOW_MS) ** 2)
        assert abs(hits[gap] - expected) < 4 * expected**0.5


def test_the_same_seed_gives_the_same_collisions():
    assert collisions([10], runs=500, seed=7) == collisions([10], runs=500, seed=7)
    assert collisions([100], runs=500, seed=7) != collisions([100], runs=500, seed=8)


@pytest.mark.parametrize(
    ("a", "b", "gap", "schedule"),
    [(0, 10, 5, "AAB"), (10, 0, 5, "BBA"), (0, 3, 5, "ABAB"), (3, 0, 5, "BABA")],
)
def test_arrivals_become_a_schedule(a, b, gap, schedule):
    assert schedule_of(a, b, gap) == schedule
