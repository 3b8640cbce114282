"""Play both practice rounds in a real JupyterLab."""

import pytest

from lockcourse.bugs.rounds import ROUNDS
from tests.browser.helpers import complaints, notebook

pytestmark = pytest.mark.browser
OUTPUTS = ".jp-OutputArea-output"


def press(output, label):
    output.get_by_role("button", name=label, exact=True).first.press("Enter")


def test_both_rounds_can_be_played_by_keyboard(open_notebook, tmp_path):
    cells = [f"from labkit import practice\npractice({name!r})" for name in ROUNDS]
    opened = open_notebook(notebook(tmp_path, *cells))
    opened.show_all()
    outputs = opened.page.locator(OUTPUTS)
    press(outputs.first, "PHP")
    outputs.first.get_by_text("(PHP)").first.wait_for()
    for index, (name, language) in enumerate([("week", "php"), ("month", "python")]):
        output = outputs.nth(index)
        for snippet in ROUNDS[name].snippets[language]:
            press(output, "Merge it" if snippet.safe else "Do not merge it")
            if not snippet.safe:
                press(output, f"Line {snippet.faulty_lines[-1]}")
            output.get_by_text(f": {snippet.concept}.").wait_for()
        output.get_by_text("You scored 4 of 4.").wait_for()
    opened.show_all()
    opened.screenshot("practice")
    assert complaints(opened.page, OUTPUTS) == []
    opened.use_dark_theme()
    assert complaints(opened.page, OUTPUTS) == []
    assert opened.page_errors == []
