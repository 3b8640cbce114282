"""Keyboard use of the remaining widgets, and an axe-core accessibility check of all of them."""

import pytest
from playwright.sync_api import expect

from lockcourse.bugs.snippets import CLOSING
from tests.browser.helpers import complaints, notebook

pytestmark = pytest.mark.browser
CELLS = (
    "from labkit import merge_or_not\nmerge_or_not(answers=True)",
    "from labkit import ttl_chooser\nttl_chooser()",
    "from lockcourse.bugs import named\nfrom labkit import be_the_scheduler\n"
    "be_the_scheduler(named('late-delete'), schedule='AAtBA')",
    "from labkit import predict\npredict('Who is inside?', ['A', 'B'], answer='A')",
    "from labkit import checklist\nchecklist()",
)
OUTPUTS = ".jp-OutputArea-output"


def answer_the_quiz(page):
    """Merge all six with the keyboard, which makes the answers final."""
    output = page.get_by_role("status").filter(has_text="You said")
    page.get_by_role("radio", name="merge it", exact=True).first.focus()
    for _ in range(6):
        for key in ("Space", "Tab", "Tab"):  # each of the two choices is a stop of its own
            page.keyboard.press(key)
    output.wait_for()
    assert output.get_by_text("You said: merge it").count() == 6
    assert output.get_by_text("✓").count() == sum(snippet.safe for snippet in CLOSING)
    expect(page.get_by_role("radio", name="do not merge it").nth(1)).to_be_disabled()


def choose_a_ttl(page):
    """An answer from a list, and a number that can be read in two ways."""
    page.get_by_text("Use your own measurements").click()
    page.get_by_text("The storage must also reject stale writes.").first.wait_for()
    page.get_by_label("Overlapping runs", exact=True).focus()
    for key in ("Space", "ArrowDown", "Enter"):
        page.keyboard.press(key)
    page.get_by_text(
        "Recommended: TTL 5,000 ms, renewed every 1,666 ms.", exact=True
    ).first.wait_for()
    runs = page.get_by_label("Runs per day", exact=True)
    runs.fill("20.000")
    runs.press("Tab")
    page.get_by_text('"20.000" is ambiguous or not a number').wait_for()


def test_widgets_are_keyboard_operable_and_accessible(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, *CELLS))
    page = opened.page
    assert [cell["errors"] for cell in opened.cells()] == [[]] * len(CELLS)
    answer_the_quiz(page)
    choose_a_ttl(page)
    opened.screenshot("widgets")
    assert complaints(page, OUTPUTS) == []
    opened.use_dark_theme()
    assert complaints(page, OUTPUTS) == []
    assert opened.page_errors == [] and opened.requests_elsewhere() == []
