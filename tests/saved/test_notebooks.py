"""A reader's copy of an earlier notebook still runs. Its outputs may differ."""

import ast
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from lockcourse.publish.browser.definitions import needed
from tests.saved.recordings import distinct, notebooks, recorded

HERE = Path(__file__).parent
CURRENT = notebooks(HERE.parents[1])
#: nbval already runs the notebooks whose code has not changed.
CHANGED = {
    f"{commit}-{name}": cells
    for commit, recording in recorded("notebooks").items()
    for name, cells in recording.items()
    if cells not in CURRENT.values()
}
pytestmark = pytest.mark.slow


def run(editions, folder):
    return subprocess.run(
        [sys.executable, "-X", "utf8", str(HERE / "run_cells.py")],
        input=json.dumps(editions),
        cwd=folder,
        env=os.environ | {"IPYTHONDIR": str(folder / ".ipython"), "MPLBACKEND": "agg"},
        capture_output=True,
        encoding="utf-8",
    )


def without_known_results(cells, known):
    """Drop the last expression of each cell in `known`, and add the other cells to that set.

    That expression is usually the search. A cell is known only if all that it depends on is equal.
    """
    remaining = []
    for index, source in enumerate(cells):
        nodes = [statement.node for statement in needed(source, cells[:index])]
        if nodes and all(nodes) and isinstance(last := nodes[-1], ast.Expr):
            program = tuple(map(ast.dump, nodes))
            if program in known and last.col_offset == 0:
                source = "\n".join(source.split("\n")[: last.lineno - 1])
            known.add(program)
        remaining.append(source)
    return remaining


def test_a_result_is_computed_again_if_a_definition_differs():
    known = set()
    for cells in (["x = 1", "y = x\nprint(y)"], ["x = 2", "y = x\nprint(y)"]):
        assert without_known_results(cells, known) == cells
        assert without_known_results(cells, known) == [cells[0], "y = x"]


def test_every_version_of_a_cell_runs_without_errors(tmp_path):
    """All editions share one process, so they import and start their servers once."""
    known = set()
    for cells in CURRENT.values():
        without_known_results(cells, known)
    editions = {
        edition: without_known_results(cells, known) for edition, cells in distinct(CHANGED).items()
    }
    result = run(editions, tmp_path)
    assert result.returncode == 0, result.stderr


def test_an_error_in_a_rich_display_is_detected(tmp_path):
    cells = ["class Broken:\n    def _repr_html_(self): 1 / 0", "Broken()"]
    result = run({"broken": cells}, tmp_path)
    assert result.returncode == 1 and "ZeroDivisionError" in result.stderr
