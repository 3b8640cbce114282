"""The page's question about the lock's store, and what it fills in from the description."""

from collections.abc import Callable

import pytest
from playwright.sync_api import Page, expect

from tests.browser import test_decision_page
from tests.browser.test_decision_page import press
from tests.lockcourse.checklist.review.test_stores import PRUNING

pytestmark = pytest.mark.browser
visit = test_decision_page.visit


def test_the_description_fills_in_answers_that_the_user_can_change(
    visit: Callable[..., Page],
) -> None:
    page = visit()
    page.get_by_role("textbox").fill(PRUNING)
    press(page, "Is our lock enough")
    expect(page.get_by_text("Filled in from your description")).to_have_count(2)
    for label in "A lock call throws", "Wasted work":
        page.get_by_label(label).check()
    press(page, "Continue")
    expect(page.locator(".causes summary").first).to_contain_text("1205 on cache_locks")
    assert "redis-cli" not in str(page.locator(".review").text_content())

    press(page, "Change the answers")
    page.locator("[name=store][value=unknown]").check()
    press(page, "Continue")
    expect(page.get_by_text("php artisan about")).to_be_visible()
    press(page, "Change the answers")
    expect(page.locator("[name=store][value=unknown]")).to_be_checked()

    page.get_by_label("redis-py").check()
    expect(page.get_by_text("Where is the lock stored?")).to_be_hidden()
    press(page, "Continue")
    expect(page.locator(".review")).to_contain_text("redis-cli MONITOR")
    assert "store" not in page.url
