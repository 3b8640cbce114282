"""The notebooks and commands start on Windows, which `as_on_windows.py` simulates."""

import re
import subprocess
import sys

import pytest

from tests.project.source import PACKAGES, ROOT, modules

pytestmark = pytest.mark.slow

#: Code to paste, which is shown but never imported, and a hook that runs inside Python workers.
NOT_IMPORTED = (
    "lockcourse/checklist/patterns/",
    "lockcourse/checklist/code/includes/",
    "locklab/programs/stack_hooks/",
)


def run_as_on_windows(code: str) -> subprocess.CompletedProcess[str]:
    prelude = f"from tests.project.as_on_windows import install; install(*{PACKAGES})\n"
    command = [sys.executable, "-c", prelude + code]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("import fcntl", "No module named 'fcntl'|module 'fcntl' was not found"),
        ("import os; os.killpg", "no attribute 'killpg'"),
        ("from signal import SIGKILL", "cannot import name 'SIGKILL'"),
    ],
)
def test_the_simulation_hides_what_windows_lacks(code, error):
    assert re.search(error, run_as_on_windows(f"__name__ = 'locklab'; {code}").stderr)


def test_every_module_can_be_imported():
    paths = [path.relative_to(ROOT).as_posix() for path in modules()]
    names = [
        path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        for path in paths
        if not path.startswith(NOT_IMPORTED)
    ]
    assert "lockcourse.exercises.ch10" in names
    result = run_as_on_windows(f"for name in {names}: __import__(name)")
    assert result.returncode == 0, result.stderr


def test_explore_recommends_wsl():
    result = run_as_on_windows(
        "import sys; from locklab.__main__ import main\n"
        "sys.argv[1:] = ['explore', 'php worker.php']; sys.exit(main())"
    )
    assert "WSL" in result.stderr
    assert "Traceback" not in result.stderr
    assert "real clock" not in result.stderr


def test_the_final_exercise_recommends_python_instead_of_php():
    result = run_as_on_windows(
        "from lockcourse.exercises import ch10\nprint(ch10.flash_sale('<?php'))"
    )
    assert "WSL" in result.stdout and "in Python" in result.stdout, result.stderr
