"""The mutation grader requires a test for each safeguard."""

import pytest

from labkit import assert_holds, freed_after_crash, only_the_owner_releases
from lockcourse import shop
from lockcourse.exercises.ch09 import catch_the_mutants, credit_adds_up, customer

pytestmark = pytest.mark.slow

SEARCHES = {
    "version check": {"check": credit_adds_up},
    "plain DEL": {"check": only_the_owner_releases},
    "no TTL": {"check": freed_after_crash, "faults": "!", "pauses": 0},
    "every purchase": {"check": lambda lab: None if shop.purchases(lab) else "nothing was sold"},
}


def grade(searches):
    return catch_the_mutants(
        lambda worker: [
            assert_holds(worker, setup=customer, first=True, **search) for search in searches
        ]
    )


def test_accepts_one_search_per_safeguard_and_an_invariant_that_uses_assert():
    def sells(lab):
        assert shop.purchases(lab)

    mark = grade((SEARCHES | {"every purchase": {"check": sells}}).values())
    assert mark.solved, mark


@pytest.mark.parametrize("omitted", SEARCHES)
def test_names_the_surviving_mutant(omitted):
    mark = grade([search for name, search in SEARCHES.items() if name != omitted])
    assert not mark.solved
    assert omitted in mark.sentence


def test_rejects_a_test_that_fails_for_the_correct_worker():
    mark = grade([{"check": credit_adds_up, "faults": "!"}])
    assert not mark.solved
    assert "correct worker" in mark.sentence


def test_an_exception_does_not_count_as_catching_a_mutant():
    mark = catch_the_mutants(lambda worker: 1 / 0)
    assert not mark.solved
    assert "ZeroDivisionError" in mark.sentence


def test_pytest_fail_counts_as_a_failure():
    mark = catch_the_mutants(lambda worker: pytest.fail("nothing was sold"))
    assert mark.sentence == "Your test fails for the correct worker.\nnothing was sold"
