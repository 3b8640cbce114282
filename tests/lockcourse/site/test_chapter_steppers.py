"""The website's pages for the steppers in the chapters."""

import json

import nbformat
import pytest

from lockcourse.book import chapters, steppers
from tests.project.source import ROOT

DEFINITIONS = """
from labkit import shop

def deduct(me):
    me.redis.set("credit", int(me.redis.get("credit")) - 30)

def buy(me):
    deduct(me)
    return True

checkout = {"setup": shop.store_credit, "check": shop.credit_adds_up}
"""


def test_a_published_stepper_keeps_its_address_when_a_challenge_is_added_before_it(tmp_path):
    calls = ('goal="Pay <once>.", fix=buy', 'workers="ABC"')
    cells = [nbformat.v4.new_markdown_cell("# Title"), nbformat.v4.new_code_cell(DEFINITIONS)]
    for call in calls:
        output = nbformat.v4.new_output("display_data", {"text/html": "Run this cell to step."})
        source = f"be_the_scheduler(buy, {call}, **checkout)"
        cells.append(nbformat.v4.new_code_cell(source, outputs=[output]))
    path = tmp_path / "00-start-here.ipynb"
    nbformat.write(nbformat.v4.new_notebook(cells=cells), path)

    pages = chapters.pages(path, "")

    assert "3 workers" in pages["steppers/00-start-here-1.html"]
    challenge = pages["steppers/00-start-here-2.html"]
    assert "Goal: Pay &lt;once&gt;.</h1>" in challenge and "def deduct(me):" in challenge
    last = nbformat.reads(pages["notebooks/00-start-here.ipynb"], 4).cells[-1]
    assert 'id="stepper-1"' in last.outputs[0].data["text/html"]


@pytest.mark.slow
@pytest.mark.parametrize("chapter", steppers._PUBLISHED_FIRST)
def test_each_published_stepper_is_still_in_its_chapter(chapter):
    notebook = json.loads((ROOT / "notebooks" / f"{chapter}.ipynb").read_text("utf-8"))
    cells = ["".join(cell["source"]) for cell in notebook["cells"] if cell["cell_type"] == "code"]
    assert next(iter(steppers.load_all(chapter, cells).values())).is_published_first
