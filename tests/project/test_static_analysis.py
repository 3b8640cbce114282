"""The linter and the type checker, run as tests so that they count towards one total."""

import re
import subprocess
import sys
import tomllib

import pytest

import labkit
import locklab
from tests.project.source import ROOT


def run(*command):
    result = subprocess.run(
        [sys.executable, "-m", *command], cwd=ROOT, capture_output=True, encoding="utf-8"
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.mark.parametrize("command", ["ruff check .", "ruff format --check .", "mypy"])
def test_reports_no_problem(command):
    run(*command.split())


@pytest.mark.slow
def test_no_public_name_is_any_to_mypy(tmp_path):
    """This reuses mypy's cache. It is in this file so that two runs never write to it at once."""
    names = [
        f"{package.__name__}.{name}" for package in (locklab, labkit) for name in package.__all__
    ]
    script = tmp_path / "usage.py"
    script.write_text(
        "\n".join(["import labkit, locklab", *(f"reveal_type({name})" for name in names)])
    )
    types = re.findall(r'Revealed type is "(.*)"', run("mypy", script))
    assert [name for name, type_ in zip(names, types, strict=True) if type_ == "Any"] == []


def test_mypy_gives_the_same_result_on_every_system() -> None:
    """Otherwise it rejects Linux's system calls on a Mac. Running it again would take a minute."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["mypy"]
    assert settings["platform"] == "linux"
