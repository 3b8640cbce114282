"""The checklist in JupyterLab: keyboard use, and synchronization with Python."""

import pytest
from playwright.sync_api import expect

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
    shown.get_by_role("textbox").fill("two customers buy the last item")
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
    assert opened.page.evaluate(RUN_THE_SECOND) == "conditional_update\n"
    shown.get_by_role("heading", name="No recommendation").wait_for(state="attached")
    assert "mysql" in opened.page.evaluate("localStorage.getItem('lock-lab-stack')")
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
