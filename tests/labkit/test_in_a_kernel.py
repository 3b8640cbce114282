"""What only a real Jupyter kernel shows: interrupts, tracebacks and notebook I/O in workers."""

import re

import nbformat
import pytest
from nbclient import NotebookClient

pytestmark = pytest.mark.slow

SETUP = """
import signal
from labkit import explore, serializable
from lockcourse.exercises.marking import Criterion, Mark, mark_fix

def count(me):
    me.redis.incr("n")

def interrupted(me):
    count(me)
    signal.raise_signal(signal.SIGINT)

def grade(worker):
    return mark_fix(worker, [Criterion("", {"check": serializable})], "")
"""
#: JupyterLab accepts input requests, but nbclient does not.
ALLOW_INPUT = "get_ipython().kernel._allow_stdin = True"
CELLS = {
    "setup": SETUP,
    "one search": "explore(interrupted, check=serializable).stopped",
    "loop": "for n in range(5):\n    explore(interrupted, check=serializable)",
    "after the loop": "n, grade(count).solved",
    "mark": "explore(interrupted, check=serializable)\nMark(False, 'It gave up.')",
    "display": "grade(lambda me: display(1))",
    "input": f"{ALLOW_INPUT}\ngrade(lambda me: input())",
    "pdb": f"{ALLOW_INPUT}\nimport pdb\ngrade(lambda me: pdb.set_trace())",
    "after pdb": "import sys\nsys.gettrace(), grade(count).solved",
    "typo": "def sell():\n    return oops\n\nsell()",
}


@pytest.fixture(scope="module")
def outputs() -> dict[str, list]:
    cells = [nbformat.v4.new_code_cell(source) for source in CELLS.values()]
    notebook = nbformat.v4.new_notebook(cells=cells)
    NotebookClient(notebook, kernel_name="python3", allow_errors=True, timeout=120).execute()
    return {name: cell.outputs for name, cell in zip(CELLS, notebook.cells, strict=True)}


def text(cell_outputs: list) -> str:
    (output,) = cell_outputs
    return " ".join(output.data["text/plain"].split())


def test_an_interrupted_search_still_returns_its_incomplete_result(outputs):
    assert text(outputs["one search"]) == "'it was interrupted'"


@pytest.mark.parametrize("cell", ["loop", "mark"])
def test_an_interrupt_ends_the_cell_with_one_line(outputs, cell):
    (error,) = outputs[cell]
    assert error.ename == "KeyboardInterrupt" and len(error.traceback) == 1
    assert text(outputs["after the loop"]) == "(1, True)"


@pytest.mark.parametrize("cell", ["display", "input", "pdb"])
def test_notebook_io_in_a_worker_is_explained(outputs, cell):
    assert "Use print() instead" in text(outputs[cell])
    assert text(outputs["after pdb"]) == "(None, True)"


def test_a_traceback_shows_the_code_without_escaped_colors(outputs):
    (error,) = outputs["typo"]
    shown = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(error.traceback))
    assert "def sell():" in shown
    assert "^[" not in shown
