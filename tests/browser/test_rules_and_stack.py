"""The page keeps each rule whole, and shows a result for the stack that the user has chosen."""

from collections.abc import Callable
from itertools import islice
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from lockcourse.checklist import decide, load
from lockcourse.checklist.draft import Draft
from tests.browser import test_decision_page
from tests.browser.helpers import choose_stack
from tests.browser.test_decision_page import OVERSOLD, RECIPES, answer_with_first_choices, press
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.test_record import SAVED
from tests.lockcourse.checklist.test_several_rules import RENEWAL, STOCK, two_rules

pytestmark = pytest.mark.browser
visit = test_decision_page.visit
Visit = Callable[..., Page]
IMPORT = urlencode(RENEWAL | {"name": "Import"})
BELOW_THE_FIRST_SCREEN = """(fragments) => fragments.filter((fragment) => {
    history.replaceState(null, "", `#${fragment}`);
    dispatchEvent(new Event("popstate"));
    const verdict = document.querySelector(".lock-verdict b").getBoundingClientRect();
    const page = document.querySelector("#page").getBoundingClientRect();
    return verdict.bottom - page.top > innerHeight;
})"""


def test_a_markdown_record_is_opened_and_saved_with_every_rule(visit: Visit, tmp_path) -> None:
    page, draft, reopened = visit(), two_rules(), Draft()
    draft.save(tmp_path / "job")
    page.locator("[type=file]").set_input_files(SAVED / "model-3.md")
    expect(page.get_by_role("alert")).to_contain_text("It has no saved answers")
    page.locator("[type=file]").set_input_files(tmp_path / "job.md")
    press(page, "Show its full result")
    page.reload()
    expect(page.locator(".toolbar b")).to_have_text("Stock")
    with page.expect_download() as download:
        press(page, "Download decision.md")
    reopened.restore(load(download.value.path().read_text("utf-8")))
    assert reopened.record() == draft.record()


def test_any_rule_can_be_removed(visit: Visit) -> None:
    page = visit(f"{IMPORT}&{urlencode({'also': urlencode(STOCK)})}")
    press(page, "Remove this rule")
    expect(page.locator(".lock-verdict b")).to_have_text(["A Redis lock is not needed."])
    assert "name=Import" in page.url and RENEWAL["recipe"] not in page.url
    press(page, "← Back", "Remove it")
    expect(page.locator(".lock-verdict b")).to_have_text(["A Redis lock is the fix."])
    expect(page.get_by_role("button", name="Remove this rule")).to_have_count(0)


def test_the_stack_is_not_guessed_and_a_patterns_link_has_it(visit: Visit) -> None:
    page = visit("view=unique_constraint")
    expect(page.get_by_label("Framework")).to_have_value("unknown")
    answer_with_first_choices(visit(f"recipe={OVERSOLD.id}"))
    press(page, "Continue")
    expect(page.locator(".stack")).to_be_visible()
    expect(page.locator(".stack :checked")).to_have_count(0)
    choose_stack(page)
    press(page, "Start over", "Browse all", "Unique constraint")
    assert "stack_framework=laravel" in page.url


def test_a_phone_has_large_targets_and_one_verdict_for_three_rules(visit: Visit) -> None:
    others = STOCK, next(paths("balance_overdrawn"))
    page = visit(f"{IMPORT}&{urlencode([('also', urlencode(one)) for one in others])}")
    page.set_viewport_size({"width": 375, "height": 667})
    assert len(set(page.locator(".lock-verdict > p > b").all_inner_texts())) == 1
    switches = page.get_by_role("button", name="Switch to")
    expect(switches).to_have_text([f"Switch to {decide(one).title}" for one in others])
    assert len({switch.bounding_box()["y"] for switch in switches.all()}) == 1
    heights = "(all) => all.map((one) => one.offsetHeight)"
    assert min(page.locator(".toolbar :is(button, select)").evaluate_all(heights)) >= 44
    assert min(page.locator("#page :is(button, summary):visible").evaluate_all(heights)) >= 24
    assert page.evaluate("document.documentElement.scrollWidth") == 375


def test_a_phone_shows_the_verdict_on_the_first_screen(visit: Visit) -> None:
    page = visit()
    page.set_viewport_size({"width": 375, "height": 667})
    longest = sorted(RECIPES, key=lambda recipe: len(RECIPES[recipe].symptom))[-20:]
    links = [urlencode(answers) for recipe in longest for answers in islice(paths(recipe), 1)]
    assert page.evaluate(BELOW_THE_FIRST_SCREEN, links) == []
