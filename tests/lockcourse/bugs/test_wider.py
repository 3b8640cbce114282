"""Check the fixed workers with more workers, pauses and injected faults than their cases use."""

from itertools import cycle

import pytest

from lockcourse.bugs import named
from locklab import explore

pytestmark = pytest.mark.slow


def explore_case(name, worker, **bounds):
    case = named(name)
    invariants = case.check if isinstance(case.check, list) else [case.check]
    bounds = {"faults": case.faults, **bounds}
    return explore(worker, check=[*invariants, case.danger], setup=case.setup, **bounds)


@pytest.mark.parametrize(
    ("name", "bounds"),
    [
        ("number-ignored", {"pauses": 2}),
        ("service-ignores-the-number", {"workers": "ABC"}),
        ("checked-and-late", {"faults": "?~!"}),
        ("blind-renewal", {"pauses": 2}),
    ],
    ids=str,
)
def test_a_fenced_write_or_a_renewal_holds_within_wider_bounds(name, bounds):
    result = explore_case(name, named(name).fixed, **bounds)
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert all(result.dangers.values())
    assert result.worked


def test_expired_lease_fails_in_three_steps_and_ignored_fencing_token_in_five():
    assert named("number-ignored").counterexample == "A t B B A"
    assert named("seconds-for-milliseconds").counterexample == "A t B"


def test_write_with_a_lost_reply_counts_as_accepted():
    """The worker never reports such a write, so only the invariant that reads the row sees it."""
    case = named("number-ignored")
    by_report, by_row = (
        explore(case.buggy, check=invariant, setup=case.setup, faults="?")
        for invariant in case.check
    )
    assert by_row.schedules == by_report.schedules
    assert by_row.violating > by_report.violating > 0


PAYMENT_CASES = (
    "a-new-key-for-each-try",
    "looked-up-and-sent-again",
    "key-forgotten-before-the-retry",
    "record-rolled-back",
    "record-stuck",
    "taken-over-and-paid-again",
)


@pytest.mark.parametrize(
    ("name", "faults"), [*zip(PAYMENT_CASES, cycle(["?~^-", "?~!^", {"?": 2, "~": 2}]))], ids=str
)
def test_no_duplicate_payment_under_additional_faults(name, faults):
    result = explore_case(
        name, named(name).fixed, pauses=0, faults=faults, workers=named(name).workers
    )
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert result.worked
