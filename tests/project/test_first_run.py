"""What a learner's first `python3 lab.py` installs is small, and is enough for every chapter."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.source import ROOT, copy_project

pytestmark = pytest.mark.needs("downloads")

CHAPTERS = [path.stem for path in sorted(ROOT.glob("notebooks/*.ipynb"))]


def run(project: Path, *command: str | Path) -> str:
    result = subprocess.run(command, cwd=project, capture_output=True, encoding="utf-8")
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("first-run")
    copy_project(folder)
    assert "Lock Lab: " in run(folder, sys.executable, "lab.py", "progress")
    kibibytes = int(run(folder, "du", "-sk", ".venv").split()[0])  # before a chapter adds bytecode
    assert kibibytes * 1024 < 500_000_000
    return folder


@pytest.mark.parametrize("chapter", CHAPTERS)
def test_a_chapter_runs_in_an_installation_of_under_500_mb(project, chapter):
    run(project, ".venv/bin/pytest", "-q", "--nbval", f"notebooks/{chapter}.ipynb")
