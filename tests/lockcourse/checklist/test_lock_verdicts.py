"""Every result and every review says what to do about a Redis lock."""

from itertools import product

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.decision import Decision
from lockcourse.checklist.draft import Draft
from lockcourse.checklist.model import UNKNOWN, catalogue
from lockcourse.checklist.records import record
from lockcourse.checklist.review.gaps import asks_about_a_lock, form, review, verdict
from lockcourse.checklist.review.loading import opening
from lockcourse.checklist.review.result import review_view
from lockcourse.checklist.view.lock_verdict import lock_verdict
from tests.lockcourse.checklist.test_terminal import LARAVEL, converse

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}


def test_every_listing_and_every_fix_without_one_gives_a_verdict_and_a_reason():
    fixes = [fix for recipe in catalogue().recipes.values() for fix in recipe.fixes]
    locks = [load_text(code).lock for code in code_ids()]
    locks += [fix.lock for fix in fixes if fix.lock or not fix.code]
    locks += [snippet.lock for fix in fixes for snippet in fix.snippets if snippet.lock]
    for lock in locks:
        assert lock["verdict"] and lock["why"]
        assert lock_verdict(lock).keys() == {"verdict", "headline", "why", "existing"}


def test_a_lock_that_discards_a_second_refund_must_wait_or_requeue():
    advice = Decision(STACK | {"recipe": "refunded_twice", "refunded_twice.duplicate": "record"})
    for text in (" ".join(str(advice).split()), record(advice, form="pr").markdown):
        assert "A Redis lock is not enough." in text
        assert "make the work wait, or requeue it" in text
        assert "->increment(" in text  # Without the lock, a total that PHP adds up loses updates.


@pytest.mark.parametrize(
    "answers, mentions_lock, is_open",
    [
        ({"recipe": "last_item_oversold"}, False, False),
        ({"recipe": "last_item_oversold"}, True, True),
        ({"recipe": "lock_expires_mid_job"}, False, True),
        ({"problem": "stuck_lock"}, False, True),
        (opening().row_lock_check, True, False),
    ],
)
def test_the_advice_on_an_existing_lock_is_open_only_for_its_owner(answers, mentions_lock, is_open):
    advice = Decision(STACK | answers, mentions_lock=mentions_lock)
    existing = advice.view["lead"]["lock"]["existing"]
    assert (existing in " ".join(advice.first_screen.split())) == is_open
    assert (existing in " ".join(advice.details.split())) != is_open
    shown, _, folded = advice._repr_markdown_().partition("<details>")
    assert existing in (shown if is_open else folded)
    assert existing in record(advice, form="pr").markdown.partition("<details>")[0]


def test_a_review_opens_the_advice_on_an_existing_lock():
    draft = Draft()
    draft.answers = STACK | {"recipe": "last_item_oversold"}
    assert not draft.decision.has_lock
    draft.review = {"lock": "redis_py"}
    assert draft.decision.has_lock


@pytest.mark.slow
@pytest.mark.parametrize("words, is_open", [("", False), (" despite our lock", True)])
def test_the_terminal_shows_the_advice_on_an_existing_lock_once(words, is_open):
    _, text = converse(
        f"monthly quota exceeded{words}", "=monthly allowance", *LARAVEL, "=Show the limits"
    )
    result, _, details = " ".join(text.split()).partition("What next?")
    advice = "If you have one, remove it only when"
    assert (advice in result, advice in details) == (is_open, not is_open)


def test_a_lock_that_saves_paid_work_is_kept():
    answers = {"recipe": "harmless_double_run", "harmless_double_run.second_run": "nothing"}
    lead = Decision(STACK | answers).view["lead"]
    assert "keep" in lead["lock"]["existing"].lower()
    assert "no lock" not in lead["title"].lower()


def test_a_review_calls_a_lock_enough_only_if_it_has_no_serious_gap():
    ids = [question.id for question in form().questions]
    approved = 0
    for values in product(*([*question.choices, UNKNOWN] for question in form().questions)):
        answers = dict(zip(ids, values, strict=True))
        if verdict(answers)["headline"] == "Your lock is enough, if all workers share it.":
            approved += 1
            assert answers["invariant"] == "efficiency"
            assert {gap.id for gap in review(answers)} <= {"unnoticed_expiry", "untested"}
    assert approved


@pytest.mark.parametrize(
    "answers, expected",
    [
        ({}, "undecided"),
        ({"invariant": "database", "resource": UNKNOWN}, "undecided"),
        ({"invariant": "database", "resource": "both"}, "not_needed"),
        ({"invariant": "external", "resource": "stale"}, "not_enough"),
        ({"invariant": "efficiency", "owner": "none"}, "fix"),
    ],
)
def test_the_verdict_of_a_review(answers, expected):
    assert verdict(answers)["verdict"] == expected


def test_a_review_does_not_assume_that_the_lock_is_in_redis():
    """Laravel, Symfony and Django can also keep their locks in files or in the database."""
    reviews = [{"symptom": "overlap", "cost": cost} for cost in opening().costs]
    reviews += [{key: values[0] for key, values in one.when.items()} for one in form().verdicts]
    for answers in reviews:
        judged = review_view(answers)["lock"]
        assert "Redis" not in judged["headline"] + judged["why"], answers


def test_only_a_question_about_a_lock_offers_the_review():
    assert asks_about_a_lock("We call redis.lock('prices'). Is what we have enough?")
    assert not asks_about_a_lock("Is it safe to retry after a deadlock?")


@pytest.mark.slow
@pytest.mark.parametrize(
    "start",
    [["Is our lock enough?"], ["oversell", "=buy the last item", "1", "1", *LARAVEL]],
)
def test_the_terminal_leads_from_a_search_and_from_a_result_to_the_review(start):
    opening = "=Another library", "=Valkey", "=Nothing has", "=Wasted work"
    _, text = converse(*start, "=Is our lock enough", *opening, *"111111")
    assert "Your lock is enough, if all workers share it." in text
