"""The tests that are closest to Linux pass or are skipped on macOS; see `as_on_macos.py`."""

import subprocess
import sys
import tomllib

import pytest

from tests.project.source import ROOT
from tests.requirements import linux_only

PYTEST = ["-m", "pytest", "-q", "--tier=default", "--portable", "-p", "no:cacheprovider"]
TESTS = [
    "tests/project/test_docstrings.py::test_doctests_pass",
    "tests/locklab/programs/web/test_command.py",
    "tests/locklab/servers/test_launcher.py",
    "tests/locklab/servers/lock_store/test_deployments.py",
]
KEYWORDS = "programs or is_private or urls_of_php"


@pytest.mark.repeat(portable=True)
@linux_only("the simulation of macOS")
def test_tests_that_need_linux_are_skipped_with_a_reason() -> None:
    command = [sys.executable, "-m", "tests.project.as_on_macos", *PYTEST, "-k", KEYWORDS, *TESTS]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "skipped: checking a request needs Linux" in result.stdout


def test_mypy_gives_the_same_result_on_every_system() -> None:
    """Otherwise it rejects Linux's system calls on a Mac. Running it again would take a minute."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["mypy"]
    assert settings["platform"] == "linux"
