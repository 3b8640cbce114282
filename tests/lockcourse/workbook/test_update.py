"""Updating with `git pull` in a real clone never overwrites the reader's work."""

import json
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from lockcourse.installation import LAB_PY
from tests.project.source import ROOT

pytestmark = pytest.mark.slow

EDITED, UNTOUCHED = "01-break-a-naive-lock.ipynb", "02-acquire-and-release.ipynb"
RENAMED, NEW_NAME = "03-outlive-your-lease.ipynb", "03-another-name.ipynb"
REMOVED = "04-fence-the-late-write.ipynb"
# lab.py itself, with this Python instead of an installation.
LAB = "import lab, sys; lab.PYTHON = sys.executable; lab.set_up = lambda *_: 0; exit(lab.main())"
PARTS = (
    "lockcourse",
    "locklab",
    "notebooks",
    "lab.py",
    ".gitignore",
    ".gitattributes",
    "pyproject.toml",
)
#: Most of the project's files are in these folders, which updating the notebooks does not use.
UNUSED = shutil.ignore_patterns("__pycache__", "node_modules", "checklist", "cases", "programs")


def run(folder: Path, *command: str) -> str:
    ran = subprocess.run(command, cwd=folder, capture_output=True, text=True, encoding="utf-8")
    assert ran.returncode == 0, f"{command}: {ran.stdout}{ran.stderr}"
    return ran.stdout


class Upstream:
    """The project as others publish it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        for part in PARTS:
            copy = (
                partial(shutil.copytree, ignore=UNUSED) if (ROOT / part).is_dir() else shutil.copy
            )
            folder.mkdir(exist_ok=True)
            copy(ROOT / part, folder / part)
        run(folder, "git", "init", "-q", "-b", "main")
        self.publish()

    def publish(self) -> None:
        run(self.folder, "git", "add", "--all")
        name = ["-c", "user.name=Someone", "-c", "user.email=someone@example.org"]
        run(self.folder, "git", *name, "commit", "-q", "-m", "news")


class Reader:
    """A clone, and what a reader does in it."""

    def __init__(self, folder: Path, upstream: Upstream) -> None:
        self.folder, self.mine = folder, folder / "my-notebooks"
        run(folder.parent, "git", "clone", "-q", str(upstream.folder), str(folder))
        self.copy()

    def copy(self) -> str:
        """What `python3 lab.py` does before it opens JupyterLab."""
        return run(self.folder, sys.executable, "-m", "lockcourse.workbook", "copy")

    def reset(self, number: str) -> str:
        return run(self.folder, sys.executable, "-c", LAB, "reset", number)

    def pull(self) -> None:
        run(self.folder, "git", "pull", "-q", "--no-rebase")

    def changes(self) -> str:
        return run(self.folder, "git", "status", "--porcelain", "--untracked-files=all")


def put_first(notebook: Path, text: str) -> None:
    """A new first line in the first cell, as an editor saves it."""
    content = json.loads(notebook.read_text("utf-8"))
    content["cells"][0]["source"] = [text + "\n", *content["cells"][0]["source"]]
    notebook.write_text(json.dumps(content, indent=1), encoding="utf-8")


def first_line(notebook: Path) -> str:
    return json.loads(notebook.read_text("utf-8"))["cells"][0]["source"][0].strip()


def test_the_readers_work_survives_an_update_until_it_is_reset(tmp_path):
    upstream = Upstream(tmp_path / "upstream")
    reader = Reader(tmp_path / "clone", upstream)
    work = [reader.mine / name for name in (EDITED, RENAMED, REMOVED)]
    for notebook in work:
        put_first(notebook, "what I found out")
    saved = [notebook.read_bytes() for notebook in work]
    (reader.mine / "notes.ipynb").write_text("mine")
    (reader.mine / ".ipynb_checkpoints").mkdir()
    (reader.mine / ".ipynb_checkpoints" / EDITED).write_text("mine")

    originals = upstream.folder / "notebooks"
    for name in EDITED, UNTOUCHED:
        put_first(originals / name, "a better text")
    (originals / RENAMED).rename(originals / NEW_NAME)
    (originals / REMOVED).unlink()
    upstream.publish()

    reader.pull()
    assert first_line(reader.folder / "notebooks" / EDITED) == "a better text"
    output = reader.copy()
    assert "yours is kept" in output and f"{LAB_PY} reset 01" in output
    assert [notebook.read_bytes() for notebook in work] == saved
    assert "was updated to the latest version" in output
    assert first_line(reader.mine / UNTOUCHED) == "a better text"
    assert (reader.mine / NEW_NAME).exists()

    assert f"my-notebooks/{EDITED} was reset." in reader.reset("01")
    assert first_line(reader.mine / EDITED) == "a better text"
    assert (reader.mine / EDITED.replace(".ipynb", ".old-1.ipynb")).read_bytes() == saved[0]
    assert reader.changes() == "", "git must ignore the reader's files"
