"""The checklist in JupyterLab: keyboard use, and synchronization with Python."""

import pytest
from playwright.sync_api import Locator, expect

from lockcourse.checklist import load
from lockcourse.checklist.draft import Draft
from tests.browser.helpers import choose_stack, complaints, notebook
from tests.lockcourse.checklist.test_several_rules import two_rules

pytestmark = pytest.mark.browser
CELLS = (
    "from labkit import checklist\npage = checklist()\npage",
    "print(page.decision.pattern)\npage.answers = {'problem': 'other'}",
)
RUN_THE_SECOND = """async () => {
    const notebook = jupyterapp.shell.currentWidget.content;
    notebook.activeCellIndex = 1;
    await jupyterapp.commands.execute('notebook:run-cell');
    return notebook.widgets[1].model.outputs.toJSON().map(output => output.text).join('');
}"""
RUN_THE_FIRST = """async () => {
    jupyterapp.shell.currentWidget.content.activeCellIndex = 0;
    await jupyterapp.commands.execute('notebook:run-cell');
}"""
OUTPUT = ".jp-OutputArea-output .lock-lab-decision"


def test_answers_are_synchronized_in_both_directions(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, *CELLS))
    shown = opened.page.locator(OUTPUT)
    shown.get_by_role("button", name="Start over").click()  # both cells have run once
    shown.get_by_role("textbox").press_sequentially("two customers buy the last item")
    opened.page.keyboard.press("Tab")
    opened.page.keyboard.press("Enter")
    while (choices := shown.locator(".choices button")).count():
        choices.first.press("Space")
    choose_stack(shown)
    shown.get_by_role("button", name="Record", exact=True).press("Enter")
    shown.get_by_label("Name of the operation").press_sequentially("Checkout")
    opened.page.evaluate(RUN_THE_FIRST)
    shown.get_by_role("textbox", name="Describe what goes wrong").fill("cache stampede")
    shown.locator(".hits button").first.press("Enter")
    opened.page.evaluate(RUN_THE_FIRST)
    first_case = shown.get_by_role("listitem").filter(has_text="Checkout.")
    first_case.get_by_role("button", name="Open").press("Enter")
    expect(shown.get_by_label("Name of the operation")).to_have_value("Checkout")
    opened.screenshot("decide")
    assert complaints(opened.page, OUTPUT) == []
    opened.use_dark_theme()
    assert complaints(opened.page, OUTPUT) == []
    assert opened.page.evaluate(RUN_THE_SECOND) == "conditional_update\n"
    shown.get_by_role("heading", name="No recommendation").wait_for(state="attached")
    assert "mysql" in opened.page.evaluate("localStorage.getItem('lock-lab-stack')")
    check_that_a_review_folds_fixes_and_setup(shown)
    assert opened.page_errors == [] and opened.requests_elsewhere() == []


def test_a_record_opens_with_every_rule_and_python_saves_them_all(open_notebook, tmp_path):
    draft = two_rules()
    markdown, _ = draft.save(tmp_path / "job")
    save = "print(page.page.record().json)"
    opened = open_notebook(notebook(tmp_path, CELLS[0], save))
    shown = opened.page.locator(OUTPUT)
    shown.locator("[type=file]").set_input_files(markdown)
    expect(shown.locator(".lock-verdict")).to_have_count(2)
    opened.screenshot("decide-two-rules")
    saved = opened.page.evaluate(RUN_THE_SECOND)
    reopened = Draft()
    reopened.restore(load(saved))
    assert reopened.record() == draft.record()


def check_that_a_review_folds_fixes_and_setup(shown: Locator) -> None:
    shown.get_by_role("button", name="Start over").press("Enter")
    shown.get_by_role("textbox").fill("Symfony Lock on Redis")  # This answers two questions.
    shown.get_by_role("button", name="Review a lock").press("Enter")
    for label in "at the same time", "Wasted work":
        shown.get_by_label(label).press("Space")
    shown.get_by_role("button", name="Continue").press("Enter")
    cards = shown.locator(".causes").first.locator("> details")

    def counts() -> list[int]:
        text = " ".join(cards.all_inner_texts())
        phrases = "How to tell:", "Fix:", "delayed retries", "If you use Predis"
        return [text.count(phrase) for phrase in phrases]

    assert counts() == [0, 0, 0, 0]
    third = cards.nth(2)
    third.locator("summary").first.press("Enter")
    assert counts() == [1, 1, 1, 0]
    expect(third.get_by_text("Make each step safe to repeat")).to_be_visible()
    expect(third.get_by_text("delayed retries")).to_be_visible()
    shown.page.evaluate("dispatchEvent(new Event('beforeprint'))")
    assert counts() == [4, 4, 4, 3]
