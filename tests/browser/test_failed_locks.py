"""The page's checks for a failed lock, and what it does with a result that did not fit."""

from collections.abc import Callable
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from lockcourse.checklist.review.result import checks
from lockcourse.checklist.view.strings import strings
from tests.browser import test_decision_page
from tests.browser.helpers import choose_stack
from tests.browser.test_decision_page import OVERSOLD, RECIPES, answer_with_first_choices, press
from tests.lockcourse.checklist.test_several_rules import RENEWAL

pytestmark = pytest.mark.browser
visit = test_decision_page.visit
Visit = Callable[..., Page]
STACK = "stack_framework=laravel&stack_database=mysql&stack_redis=yes"
DEADLOCK = f"recipe=deadlock_found&deadlock_found.work=database&{STACK}"
HARMLESS = f"{urlencode(RENEWAL)}&name=Import"


def test_the_checks_follow_the_causes(visit: Visit) -> None:
    page = visit("view=gaps&review=lock:laravel_job,symptom:stuck,cost:waste")
    steps = page.locator(".watch + h2 + ul > li")
    expect(steps).to_have_text([check.replace("`", "") for check in checks("redis")])
    expect(visit("view=gaps&review=lock:laravel_job").get_by_text("watch the lock")).to_have_count(
        0
    )


def test_the_name_of_a_row_lock_puts_the_review_first(visit: Visit) -> None:
    page = visit()
    page.get_by_role("textbox").fill("SELECT FOR UPDATE returns nothing but the row exists")
    expect(page.locator(".hits button").first).to_contain_text(strings()["review_link"])


def test_the_check_of_a_row_lock_replaces_an_only_result(visit: Visit) -> None:
    page = visit(DEADLOCK)
    press(page, "We already lock rows")
    expect(page.locator("h1")).to_contain_text("Lock an existing row")
    expect(page.locator(".other-fix")).to_have_count(0)
    press(page, "← Back")
    expect(page.locator("h1")).to_contain_text("Lock rows in one order")
    press(visit(f"{DEADLOCK}&also=recipe%3Dcache_stampede"), "We already lock rows")
    expect(page.locator(".other-fix")).to_have_count(2)


def test_a_rejected_situation_is_not_offered_again(visit: Visit) -> None:
    page = visit()
    offer = page.get_by_role("button", name=OVERSOLD.symptom)
    page.get_by_role("textbox").fill("last item oversold despite our lock")
    press(page, OVERSOLD.symptom, "This is not my situation", "Search again")
    expect(page.locator(".hits button").first).to_be_visible()
    expect(offer).to_have_count(0)
    expect(page.get_by_text("Your earlier answers are kept")).to_have_count(0)
    press(page, strings()["review_link"])
    for label in "Cache::lock", "Valkey", "same time", "wrong balance":
        page.get_by_label(label).first.check()
    press(page, "Continue")
    expect(page.locator(".design")).to_be_visible()
    expect(offer).to_have_count(0)
    press(page, "Start over")
    page.get_by_role("textbox").fill("last item oversold")
    expect(offer).to_have_count(1)


def test_an_answer_does_not_lead_back_to_a_rejected_result(visit: Visit) -> None:
    page = visit(f"recipe=charged_twice&{STACK}")
    press(page, "This is not my situation", "A double click")
    page.reload()
    press(page, "It charges the customer")
    expect(page.get_by_role("alert")).to_contain_text("ruled out")
    press(page, "It is my situation after all")
    answer_with_first_choices(page)
    expect(page.locator(".result")).to_contain_text(RECIPES["charged_twice"].symptom)


def test_a_failed_lock_gets_its_diagnosis_before_its_design(visit: Visit) -> None:
    page, situation = visit(), RECIPES["lock_expires_mid_job"].symptom
    page.get_by_role("textbox").fill(situation)
    press(page, situation, "Skip the diagnosis")
    expect(page.locator("h1")).to_contain_text("What would happen then?")
    press(page, "← Back")
    for label in "Cache::lock", "Valkey", "Wasted work":
        page.get_by_label(label).check()
    press(page, "Continue", situation, "It is a queued job")
    choose_stack(page)
    expect(page.locator("h1")).to_have_text("Renew the lock before each step")


def review_with_cost(page: Page, cost: str) -> None:
    press(page, "Find the cause in your lock library")
    for label in "Cache::lock", "Valkey", cost:
        page.get_by_label(label).check()
    press(page, "Continue")


def test_a_review_replaces_the_result_that_it_contradicts(visit: Visit) -> None:
    review_with_cost(page := visit(HARMLESS), "wrong balance")
    page.locator(".causes summary").first.press("Enter")
    press(page, "Get a complete design")
    expect(page.locator("h1")).to_contain_text("What would happen then?")
    expect(page.locator(".toolbar")).to_contain_text("Import")
    press(page, "← Back", OVERSOLD.symptom)
    answer_with_first_choices(page)
    expect(page.locator(".lock-verdict b")).to_have_text(["A Redis lock is not needed."])
    assert "name=Import" in page.url
