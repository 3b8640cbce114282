"""The practice rounds on the website."""

import re

import pytest
from playwright.sync_api import expect

from lockcourse.bugs.rounds import ROUNDS
from tests.browser.helpers import complaints

pytestmark = [pytest.mark.browser, pytest.mark.slow]
PRACTICE = "notebooks/11-practice.html"
UNSAFE = next(snippet for snippet in ROUNDS["week"].snippets["php"] if not snippet.safe)


@pytest.fixture(autouse=True)
def phone(site_page):
    site_page.set_viewport_size({"width": 360, "height": 640})


def pull_request(page, snippet):
    return page.get_by_role("region", name=snippet.title, exact=True)


def language(page):
    """The language of the pull requests on the screen, which must be the same for all."""
    headings = page.locator("lab-review h3:visible").all_inner_texts()
    (name,) = {re.search(r"\((\w+)\)$", heading)[1] for heading in headings}
    return name


def test_a_round_explains_each_answer_at_once_and_keeps_it(visit):
    page = visit(f"{PRACTICE}?language=php#week")
    for snippet in ROUNDS["week"].snippets["php"]:
        change = pull_request(page, snippet)
        assert change.locator(".answer:visible, .faulty").count() == 0
        if snippet.safe:
            change.get_by_role("button", name="Merge it", exact=True).press("Enter")
        else:
            change.get_by_role("button", name="Do not merge it").press("Enter")
            for _ in range(list(snippet.statements).index(snippet.faulty_lines[0]) + 1):
                page.keyboard.press("Tab")
            page.keyboard.press("Enter")
        expect(change.locator(".mark")).to_have_text("✓ Correct.")
        expect(change.locator(".mark")).to_be_in_viewport()
        steps = [step.text.replace("`", "") for step in snippet.schedule]
        expect(change.locator(".schedule li:visible")).to_contain_text(steps)
        added = [line[1:] + "\n" for line in snippet.diff if line.startswith("+")]
        assert change.locator("ins:visible").all_text_contents() == added

    assert not page.evaluate("performance.getEntries().some(({name}) => name.includes('/run/'))")
    page.reload()
    expect(page.locator("#week .result:visible")).to_have_text("You scored 4 of 4.")
    assert page.evaluate("document.documentElement.scrollWidth") <= 360
    page.emulate_media(color_scheme="dark")
    assert complaints(page, "#week") == []


def test_a_line_is_chosen_by_clicking_its_code_but_not_by_a_double_click_on_the_verdict(visit):
    page = visit(f"{PRACTICE}?language=php")
    change = pull_request(page, UNSAFE)
    change.get_by_role("button", name="Do not merge it").click()
    expect(change.get_by_text("Which line is faulty?")).to_be_in_viewport()
    number = min(UNSAFE.statements.keys() - UNSAFE.faulty_lines)
    line = change.locator(f'.line[data-label="{number}"]')
    line.get_by_role("button").dispatch_event("click", {"detail": 2})
    assert change.locator(".mark").is_hidden() and line.bounding_box()["height"] >= 32
    line.click()
    expect(change.locator(".mark")).to_have_text("✗ Right verdict, wrong line.")
    expect(change.get_by_role("button", name="Merge it", exact=True)).to_be_disabled()
    assert page.evaluate(f"localStorage['locklab:quiz:{UNSAFE.key}:php']") == str(number)

    page.get_by_role("button", name="Python").first.click()
    assert change.locator(".mark").is_hidden()  # that line number means something else here
    visit(f"{PRACTICE}?language=php#month")
    expect(page.locator("#month").get_by_role("button", name="PHP")).to_be_in_viewport()
    expect(page.get_by_role("link", name="Open the checklist")).to_have_attribute(
        "href", "../decide.html"
    )


def test_the_language_comes_from_the_link_then_the_last_choice_then_the_checklist(visit):
    page = visit(f"{PRACTICE}?language=cobol")
    assert language(page) == "Python"
    page.evaluate("""localStorage["lock-lab-stack"] = '{"stack_framework": "symfony"}'""")
    assert language(visit(PRACTICE)) == "PHP"
    assert language(visit(f"{PRACTICE}?language=python")) == "Python"
    assert language(visit(PRACTICE)) == "Python"
    visit(f"{PRACTICE}?language=php#month")
    switch = page.locator("#month").get_by_role("button", name="Python")
    switch.click()
    expect(switch).to_be_in_viewport()
    page.reload()
    assert language(page) == "Python"


def test_without_javascript_the_answers_are_in_folds(browser, book):
    with browser.new_page(java_script_enabled=False) as page:
        page.goto((book / PRACTICE).as_uri())
        page.get_by_text("Show the pull requests in PHP").first.press("Enter")
        assert page.locator(".schedule:visible, lab-practice button:visible").count() == 0
        page.locator(f'[data-title="{UNSAFE.key}:php"] + noscript summary').press("Enter")
        assert page.locator(".schedule:visible li").count() == len(UNSAFE.schedule)
