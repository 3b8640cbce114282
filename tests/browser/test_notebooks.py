"""Every notebook runs to completion in a real JupyterLab."""

import pytest

from tests.browser.conftest import READY, RUN_ALL
from tests.browser.helpers import STEPPER, notebook
from tests.project.source import ROOT

pytestmark = pytest.mark.browser
NAMES = sorted(path.name for path in (ROOT / "notebooks").glob("*.ipynb"))
NO_WIDGET = ("Error displaying widget", "Loading widget", "Error creating widget")


def check(opened) -> None:
    cells = opened.cells()
    assert [error for cell in cells for error in cell["errors"]] == []
    assert [cell["count"] for cell in cells] == list(range(1, len(cells) + 1))
    assert opened.requests, "no request was seen at all, so none can be judged"
    assert opened.requests_elsewhere() == []
    assert opened.page_errors == []
    for text in NO_WIDGET:
        assert opened.page.get_by_text(text).count() == 0
    assert opened.page.locator(".Toastify__toast").count() == 0, "something pops up over the page"


@pytest.mark.parametrize("name", NAMES)
def test_notebook_runs_without_errors(open_notebook, name):
    opened = open_notebook(name)
    opened.show_all()
    check(opened)
    opened.use_dark_theme()
    check(opened)
    opened.screenshot(name)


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
