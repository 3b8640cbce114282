"""The stored notebooks are byte-identical to the output of `python3 lab.py notebooks`.

nbval compares every output except images, and the policy tests cover the rest of the file, so only
notebooks with images are rerun here.
"""

import json
import platform
import sys
from pathlib import Path

import pytest

from lockcourse.workbook.regenerate import rerun
from tests.notebooks.rules import Notebook, cells

FOLDER = Path(__file__).resolve().parents[2] / "notebooks"
WITH_PICTURES = [
    path for path in sorted(FOLDER.glob("*.ipynb")) if '"image/png"' in path.read_text("utf-8")
]
# On other platforms, a figure looks the same but its bytes differ.
SAME_PNG = sys.platform == "linux" and platform.machine() == "x86_64"


@pytest.mark.needs("php", "mariadb")
@pytest.mark.parametrize("path", WITH_PICTURES, ids=lambda path: path.name)
def test_regeneration_reproduces_the_stored_notebook(path):
    stored = path.read_text("utf-8")
    again = rerun(stored, path)
    if not SAME_PNG:
        stored, again = without_png(json.loads(stored)), without_png(json.loads(again))
    assert again == stored, f"run: python3 lab.py notebooks {path.name[:2]}"


def without_png(notebook: Notebook) -> Notebook:
    for _, cell in cells(notebook):
        for output in cell.get("outputs", []):
            output.get("data", {}).pop("image/png", None)
    return notebook
