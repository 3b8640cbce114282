"""Where the terminal offers the review, and that it does not offer what the reader has rejected."""

import re

import pytest

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.strings import strings
from tests.lockcourse.checklist.test_terminal import DEADLOCK, LARAVEL, converse

pytestmark = pytest.mark.slow

ROW_LOCK = ("=Review it", "=database row lock", "=data is still wrong")
OVERSOLD = catalogue().recipes["last_item_oversold"].symptom[:40]
DEADLOCKS = "Under load"


def last_menu(*replies: str) -> str:
    text = converse(*replies)[1]
    return text[text.rindex(" 1  ") :].partition("\n\n")[0]


@pytest.mark.parametrize(
    "query, is_first",
    [
        ("ShouldBeUnique job is queued many times", True),
        ("Doctrine PESSIMISTIC_WRITE balance change is lost, no error", True),
        ("SELECT FOR UPDATE returns nothing but the row exists", True),
        ("lockForUpdate oversells", True),
        ("select_for_update oversells", True),
        ("lock has no effect", True),
        ("deadlock found when trying to get lock", False),
        ("Serialization failure: 1213 Deadlock found when trying to get lock", False),
        ("cron job runs twice on two servers", False),
    ],
)
def test_the_review_is_first_for_a_person_who_has_a_lock(query: str, is_first: bool) -> None:
    review = strings()["review_link"]
    assert last_menu(query).startswith(f" 1  {review}") == is_first
    assert last_menu(query).count(review) == 1


@pytest.mark.parametrize("replies", [DEADLOCK[:2], (*DEADLOCK, *LARAVEL)])
def test_a_rejected_situation_leaves_the_search_results(replies: tuple[str, ...]) -> None:
    rejected = (*replies, "=not my situation")
    assert DEADLOCKS not in last_menu(*rejected)
    assert DEADLOCKS not in last_menu(*rejected, "deadlock found")


def test_a_situation_without_a_fitting_answer_is_rejected_too() -> None:
    assert DEADLOCKS not in last_menu(*DEADLOCK[:2], "=None of these", "=Search again")


def test_going_back_withdraws_the_rejection() -> None:
    assert DEADLOCKS in last_menu(*DEADLOCK[:2], "=not my situation", "b", "b", "b", "1213")


def test_neighbours_and_the_review_leave_out_a_rejected_situation() -> None:
    rejected = ("last item oversold", f"={OVERSOLD}", "=not my situation")
    review = ("=Review it", "=Cache::lock", "=Valkey", "=same time", "=wrong balance")
    assert OVERSOLD in last_menu(rejected[0], *review)
    assert OVERSOLD not in last_menu(*rejected, *review)
    waits = ("lock wait timeout", "=queue up behind", "=None of these")
    assert DEADLOCKS in last_menu(*waits)
    assert DEADLOCKS not in last_menu(*DEADLOCK[:2], "=not my situation", *waits)


def test_a_rejected_situation_stays_out_of_a_second_rule() -> None:
    first = ("large import blocks the site", "=A large import", "=changes or deletes many")
    replies = (*DEADLOCK[:2], "=not my situation", *first, *LARAVEL, "=I will describe", "deadlock")
    assert DEADLOCKS not in last_menu(*replies)


def test_the_check_of_a_row_lock_replaces_an_only_result() -> None:
    first = ("large import blocks the site", "=A large import", "=changes or deletes many")
    for replies in (*first, *LARAVEL, *ROW_LOCK), (*DEADLOCK, *LARAVEL, "=We already lock rows"):
        text = converse(*replies)[1]
        assert "Lock an existing row" in text and "Rule 1 of" not in text
    assert "We already lock rows" in last_menu(*replies, "b")
    both = (*DEADLOCK, *LARAVEL, "=I will describe", *first, *ROW_LOCK)
    assert re.search("Rule 3 of 3: .*existing row", converse(*both)[1], re.S)


def test_an_answer_does_not_lead_back_to_a_rejected_situation() -> None:
    rejected = ("charged twice", "=customer is charged twice", "=not my situation")
    replies = (*rejected, "double click", "=A double click", "=It charges the customer")
    text = converse(*replies)[1]
    assert "ruled out" in text and "Your situation is now" not in text
    assert "charged_twice" in converse(*replies, "=after all")[1].splitlines()[-1]


def test_a_person_whose_lock_failed_gets_the_diagnosis_first() -> None:
    chosen = ("long job outlives its lock", "=A long job outlives")
    assert "Cache::lock" in last_menu(*chosen)
    assert "only waste work" in last_menu(*chosen, "=Skip the diagnosis")
    review = ("=Cache::lock", "=Valkey", "=same time", "=Wasted work")
    assert "It is a queued job" in last_menu(*chosen, *review, chosen[1])
