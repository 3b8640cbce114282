"""The text, the stack, the reviewed lock and the rejected situations belong to the decision."""

import json
from collections.abc import Callable
from typing import Any
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from lockcourse.checklist import load
from tests.browser import test_decision_page
from tests.browser.helpers import choose_stack
from tests.browser.test_decision_page import (
    RECIPES,
    answer_with_first_choices,
    press,
)
from tests.lockcourse.checklist.test_several_rules import RENEWAL, STOCK

pytestmark = pytest.mark.browser
visit = test_decision_page.visit
Visit = Callable[..., Page]
NAME = "Name of the operation"
EXPIRES = "The lock expires before the work ends"


def link(first: dict[str, str], *others: dict[str, str]) -> str:
    return urlencode([*first.items(), *(("also", urlencode(other)) for other in others)])


def review(page: Page, cost: str) -> None:
    for choice in "lock][value=laravel_lock", "store][value=redis", "symptom][value=overlap":
        for option in page.locator(f"[name={choice}]").all():
            option.check()
    page.get_by_label(cost).check()
    press(page, "Continue")


def design_for(page: Page, cause: str) -> None:
    fix = page.locator(".causes > details", has_text=cause).first
    fix.locator("summary").first.press("Enter")
    press(fix, "Get a complete design")
    finish(page)


def finish(page: Page) -> None:
    answer_with_first_choices(page)
    if page.locator(".stack").count():
        choose_stack(page)


def saved_rules(page: Page) -> list[dict[str, Any]]:
    with page.expect_download() as download:
        press(page, "Download decision.json")
    first = json.loads(download.value.path().read_text("utf-8"))
    return [first, *first.get("also", [])]


def test_a_corrected_cost_overrules_every_rule_that_came_from_the_lock(visit: Visit) -> None:
    review(page := visit("view=review"), "Wasted work")
    design_for(page, EXPIRES)
    press(page, "Find the cause in your lock library", "Continue")
    design_for(page, "Work that finds the lock busy is thrown away")
    press(page, "Record")
    page.get_by_label(NAME).fill("Wallet")
    press(page, "Review it")
    review(page, "wrong balance")
    press(page, RECIPES["balance_overdrawn"].symptom)
    finish(page)
    expect(page.get_by_role("status").first).to_contain_text("is withdrawn")
    (rule,) = saved_rules(page)
    assert (rule["name"], rule["review"]["cost"]) == ("Wallet", "database")
    assert rule["answers"]["recipe"] == "balance_overdrawn"


def test_an_answer_that_names_lasting_damage_corrects_the_cost_too(visit: Visit) -> None:
    harmless = RENEWAL | {"review": "lock:laravel_lock,symptom:overlap,cost:waste"}
    page = visit(link(harmless | {"ask": "lock_expires_mid_job.harm"}, harmless))
    press(page, "lasting damage to data in our database")
    finish(page)
    assert [rule["review"]["cost"] for rule in saved_rules(page)] == ["database"]


def test_rules_with_their_own_stack_and_text_open_whole_and_can_be_joined(visit: Visit) -> None:
    stock = STOCK | {"stack_framework": "symfony", "name": "Stock"}
    page = visit(link(RENEWAL | {"name": "Import", "owner": "Zoë"}, stock))
    assert [one["answers"]["stack_framework"] for one in saved_rules(page)] == [
        "laravel",
        "symfony",
    ]
    press(page, "Switch to")
    page.get_by_label(NAME).fill("Shelf")
    page.get_by_label("Owner of the next step").fill("Maria")
    press(page, "Use the stack above for every rule", "← Back")
    expect(page.get_by_text("different stacks")).to_have_count(0)
    rules = [
        (one["name"], one.get("owner"), one["answers"]["stack_framework"])
        for one in saved_rules(page)
    ]
    assert rules == [("Import", "Maria", "symfony"), ("Shelf", None, "symfony")]


def test_a_saved_rule_that_its_review_overrules_stays_with_a_warning(visit: Visit) -> None:
    page = visit(link(RENEWAL | {"review": "symptom:overlap,cost:database"}, STOCK))
    press(page, "Switch to")
    expect(page.get_by_text("The review of your lock overrules")).to_be_visible()
    assert len(saved_rules(page)) == 2


def test_a_json_record_reopens_on_the_rule_that_was_shown(visit: Visit) -> None:
    page = visit(link(RENEWAL | {"current": "1"}, STOCK))
    title = page.locator("h1").inner_text()
    with page.expect_download() as download:
        press(page, "Download decision.json")
    decision = load(download.value.path().read_text("utf-8")).others[0].decision
    assert decision and not decision.history
    press(page, "Start over")
    page.locator("[type=file]").set_input_files(download.value.path())
    expect(page.locator("h1")).to_have_text(title)


def test_a_review_is_offered_again_after_starting_over(visit: Visit) -> None:
    review(page := visit("view=review"), "wrong balance")
    press(page, "Start over")
    page.reload()
    expect(page.locator(".drafts")).to_contain_text("Laravel's cache lock")
    press(page, "Continue with them")
    expect(page.locator(".refused b")).to_have_text("This kind of lock is not enough here.")
