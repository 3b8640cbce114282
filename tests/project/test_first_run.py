"""What a learner's first `python3 lab.py` installs is small, and is enough for every chapter."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.source import ROOT, project_files

pytestmark = pytest.mark.needs("downloads")


def run(project: Path, *command: str | Path) -> str:
    result = subprocess.run(command, cwd=project, capture_output=True, encoding="utf-8")
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.mark.parametrize(
    "chapters",
    [
        # These use Valkey, PostgreSQL, matplotlib, NumPy and both kinds of widget.
        pytest.param(["03", "09", "10"], id="sample"),
        pytest.param([""], id="all", marks=pytest.mark.repeat),
    ],
)
def test_the_first_run_takes_under_500_mb_and_runs_the_chapters(chapters, tmp_path):
    for file in project_files():
        copy = tmp_path / file.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)
    assert "Lock Lab: " in run(tmp_path, sys.executable, "lab.py", "progress")
    kibibytes = int(run(tmp_path, "du", "-sk", ".venv").split()[0])
    assert kibibytes * 1024 < 500_000_000
    notebooks = [path for name in chapters for path in tmp_path.glob(f"notebooks/{name}*.ipynb")]
    run(tmp_path, ".venv/bin/pytest", "-q", "--nbval", *notebooks)
