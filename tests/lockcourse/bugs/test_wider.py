"""Check the fixed workers with more workers, pauses and injected faults than their cases use.

Only one fencing case runs with all the bounds raised at once. The others hold too, but take too
long to run routinely.
"""

from itertools import cycle

import pytest

from lockcourse.bugs import named
from locklab import explore

pytestmark = pytest.mark.slow

FENCING_CASES = (
    "number-ignored",
    "service-ignores-the-number",
    "checked-and-late",
    "second-write-refused",
    "completed-by-a-former-attempt",
    "checked-on-write-only",
    "no-version-compared",
)


RENEWAL_CASES = (
    "blind-renewal",
    "renewal-revives",
    "renewal-takes-over",
    "new-grant-old-reading",
    "cut-off-from-the-lock",
    "loss-is-only-logged",
    "displaced-holder-rolls-back",
)


def explore_case(name, worker, **bounds):
    case = named(name)
    invariants = case.check if isinstance(case.check, list) else [case.check]
    bounds = {"faults": case.faults, **bounds}
    return explore(worker, check=[*invariants, case.danger], setup=case.setup, **bounds)


WIDER_BOUNDS = ({"pauses": 2}, {"workers": "ABC"}, {"faults": "?~!"})


@pytest.mark.parametrize(
    ("name", "bounds"), list(zip(FENCING_CASES, cycle(WIDER_BOUNDS), strict=False)), ids=str
)
def test_a_fenced_write_holds_within_wider_bounds(name, bounds):
    result = explore_case(name, named(name).fixed, **bounds)
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert all(result.dangers.values())
    assert result.worked


@pytest.mark.parametrize("name", RENEWAL_CASES)
def test_renewal_holds_with_two_pauses(name):
    result = explore_case(name, named(name).fixed, pauses=2)
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert all(result.dangers.values())
    assert result.worked


def test_fencing_holds_with_three_workers_two_pauses_and_combined_faults():
    result = explore_case(
        "number-ignored",
        named("number-ignored").fixed,
        workers="ABC",
        pauses=2,
        faults="?~!",
        symmetry=True,
    )
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert result.schedules == 36_726_042
    assert list(result.dangers.values()) == [10_576_404]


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


@pytest.mark.parametrize("name", PAYMENT_CASES)
@pytest.mark.parametrize("faults", ["?~^-", "?~!^", {"?": 2, "~": 2}], ids=str)
def test_no_duplicate_payment_under_additional_faults(name, faults):
    result = explore_case(
        name, named(name).fixed, pauses=0, faults=faults, workers=named(name).workers
    )
    assert (result.verdict, result.exact) == ("holds within bounds", True)
    assert result.worked
