"""What a learner's first `python3 lab.py` installs is small, and has what the chapters import."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.bytecode import reuse_our_bytecode
from tests.project.source import ROOT, copy_page_data, copy_project
from tests.saved.recordings import notebooks

pytestmark = pytest.mark.needs("downloads")

IMPORTS = {
    ast.unparse(node)
    for cells in notebooks(ROOT).values()
    for cell in cells
    for node in ast.parse(cell).body
    if isinstance(node, ast.Import | ast.ImportFrom)
}
START_POSTGRESQL = """
from labkit import explore, postgres
def setup(lab): lab.shared.db = postgres("CREATE TABLE t (n INT)")
explore(lambda me: me.shared.db.execute("SELECT 1"), setup=setup, check=lambda lab: None, pauses=0)
"""


def run(project: Path, *command: str | Path) -> str:
    result = subprocess.run(command, cwd=project, capture_output=True, encoding="utf-8")
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def test_the_first_chapter_runs_in_an_installation_of_under_500_mb(tmp_path):
    copy_project(tmp_path)
    copy_page_data(tmp_path)
    assert "Lock Lab: " in run(tmp_path, sys.executable, "lab.py", "progress")
    kibibytes = int(run(tmp_path, "du", "-sk", ".venv").split()[0])  # before any more bytecode
    assert kibibytes * 1024 < 500_000_000
    reuse_our_bytecode(tmp_path / ".venv", tmp_path)
    run(tmp_path, ".venv/bin/pytest", "-q", "--nbval", "notebooks/00-start-here.ipynb")
    run(tmp_path, ".venv/bin/python", "-c", "\n".join([*sorted(IMPORTS), START_POSTGRESQL]))
