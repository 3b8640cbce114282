"""A result, a question or a search opens the review with some of its answers filled in."""

from collections.abc import Callable
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from tests.browser import test_decision_page
from tests.browser.test_decision_page import press
from tests.lockcourse.checklist.recipes.paths import paths

pytestmark = pytest.mark.browser
visit = test_decision_page.visit


def test_a_result_fills_in_its_lock_which_the_user_can_change(visit: Callable[..., Page]) -> None:
    page = visit(urlencode(next(paths("cron_on_every_server"))))
    press(page, "We already use this")
    expect(page.locator("[name=lock]:checked")).to_have_value("laravel_one_server")
    answers = {"lock": "laravel_scheduler", "store": "redis", "symptom": "twice", "cost": "waste"}
    for name, value in answers.items():
        page.locator(f"[name={name}][value={value}]").check()
    press(page, "Continue", "Back")
    expect(page.locator("[name=lock]:checked")).to_have_value("laravel_scheduler")


def test_a_question_and_a_search_fill_in_the_symptom(visit: Callable[..., Page]) -> None:
    page = visit("recipe=deadlock_found")
    press(page, "The error names the table")
    expect(page.locator("[name=symptom]:checked")).to_have_value("errors")
    page.locator("[name=lock][value=laravel_job]").check()
    expect(page.locator("[name=store]:checked")).to_have_value("database")

    press(page, "Start over")
    page.get_by_role("textbox").fill("an email is dropped while the deduplication lock is held")
    page.locator(".hits button").first.press("Enter")
    expect(page.locator("[name=symptom]:checked")).to_have_value("vanished")
