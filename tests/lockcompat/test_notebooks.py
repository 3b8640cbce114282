"""A reader's copy of an earlier notebook still runs. Its outputs may differ."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.lockcompat.recordings import notebooks, recorded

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


def run(cells, folder):
    return subprocess.run(
        [sys.executable, "-X", "utf8", str(HERE / "run_cells.py")],
        input=json.dumps(cells),
        cwd=folder,
        env=os.environ | {"IPYTHONDIR": str(folder / ".ipython"), "MPLBACKEND": "agg"},
        capture_output=True,
        encoding="utf-8",
    )


@pytest.mark.parametrize("notebook", CHANGED)
def test_an_old_notebook_runs_without_errors(notebook, tmp_path):
    result = run(CHANGED[notebook], tmp_path)
    assert result.returncode == 0, result.stderr


def test_an_error_in_a_rich_display_is_detected(tmp_path):
    result = run(["class Broken:\n    def _repr_html_(self): 1 / 0", "Broken()"], tmp_path)
    assert result.returncode == 1 and "ZeroDivisionError" in result.stderr
