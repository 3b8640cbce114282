"""How a real JupyterLab shows outputs. nbval and tests/notebooks run the code of every notebook."""

import pytest

from lockcourse.bugs.rounds import ROUNDS
from tests.browser.conftest import READY, RUN_ALL
from tests.browser.helpers import STEPPER, complaints, notebook

pytestmark = pytest.mark.browser
OUTPUTS = ".jp-OutputArea-output"
NO_WIDGET = ("Error displaying widget", "Loading widget", "Error creating widget")


def test_a_chapter_runs_without_errors(open_notebook):
    opened = open_notebook("11-practice.ipynb")
    opened.show_all()
    assert [error for cell in opened.cells() for error in cell["errors"]] == []
    assert opened.requests, "no request was seen at all, so none can be judged"
    assert opened.requests_elsewhere() == []
    for text in NO_WIDGET:
        assert opened.page.get_by_text(text).count() == 0
    assert opened.page.locator(".Toastify__toast").count() == 0, "something pops up over the page"
    check_that_a_round_can_be_played_by_keyboard(opened)
    assert opened.page_errors == []


def check_that_a_round_can_be_played_by_keyboard(opened):
    def press(label):
        output.get_by_role("button", name=label, exact=True).first.press("Enter")

    output = opened.page.locator(f"{OUTPUTS}:has(button)").first
    press("PHP")
    output.get_by_text("(PHP)").first.wait_for()
    for snippet in ROUNDS["week"].snippets["php"]:
        press("Merge it" if snippet.safe else "Do not merge it")
        if not snippet.safe:
            press(f"Line {snippet.faulty_lines[-1]}")
        output.get_by_text(f": {snippet.concept}.").wait_for()
    output.get_by_text("You scored 4 of 4.").wait_for()
    opened.screenshot("practice")
    assert complaints(opened.page, OUTPUTS) == []


DOLLARS = """
from IPython.display import HTML
from labkit import be_the_scheduler, mutual_exclusion
from lockcourse.checklist import decide, record

def job(me):
    me.redis.set("$k$", 1)

decision = decide({"problem": "oversell", "writes": "database"})
display(record(decision, form="pr", name="Charge $order and $total"))
display(HTML(be_the_scheduler(job, check=mutual_exclusion)._repr_mimebundle_()["text/html"]))
display(HTML("$control$"))
"""


def test_dollar_signs_are_not_typeset_as_formulas(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, DOLLARS))
    opened.show_all()
    outputs = opened.page.locator(".jp-OutputArea-output")
    outputs.nth(2).locator("mjx-container").wait_for()  # MathJax has reached the last output
    opened.screenshot("dollars")
    assert outputs.locator("mjx-container").count() == 1
    assert "Charge $order and $total" in outputs.locator("h1").inner_text()
    assert 'SET "$k$" 1' in outputs.nth(1).inner_text()


def test_the_stepper_and_the_checklist_work_in_firefox(lab_server, tab, tmp_path):
    # Use one cell, because JupyterLab removes off-screen cells from the DOM.
    path = notebook(tmp_path, f"{STEPPER}\nlabkit.checklist()")
    tab.open(lab_server.add(path.read_text("utf-8"), path.name))
    tab.until("document.querySelector('.jp-NotebookPanel .jp-CodeCell')")
    # Headless Firefox never gets the focus, and JupyterLab runs only the focused notebook.
    panel = "document.querySelector('.jp-NotebookPanel')"
    tab.evaluate(f"{panel}.dispatchEvent(new FocusEvent('focus'))")
    tab.until(f"({READY})()")
    tab.evaluate(f"(({RUN_ALL})(), true)")
    for command in ("A: GET balance", "B: GET balance", "B: SET balance", "A: SET balance"):
        tab.click(command)
    tab.until("document.body.innerText.includes('That took 4 steps')")
    tab.click("None of these")
    tab.until("document.body.innerText.includes('Start over')")
    lab_server.end_kernels()


RECORD = """
from labkit import decide, record

answers = {"recipe": "first_to_accept", "first_to_accept.limit": "no", "stack_framework": "laravel"}
record(decide(answers), form="pr")
"""


def test_a_records_code_is_folded(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, RECORD))
    opened.show_all()
    output = opened.page.locator(".jp-OutputArea-output")
    code = output.locator("details pre").last
    assert output.get_by_text("Remaining risk:").is_visible() and not code.is_visible()
    opened.screenshot("record")
    output.locator("summary").click()
    assert "function claimItem(int $itemId, int $userId)" in code.inner_text()
