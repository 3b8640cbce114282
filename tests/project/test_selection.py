"""`--full` runs every test, and `--all` adds only further stacks and the weekly tests."""

import ast
import os
import re
import subprocess
import sys

import pytest

from tests import __main__ as runner
from tests.project.source import ROOT
from tests.stacks import Stack, choose

#: The only tests that CI does not run. They need Firefox, Wine or the newest packages.
WEEKLY = (
    "tests/browser/test_book_exercises.py::test_firefox_grades_alike",
    "tests/browser/test_notebooks.py::test_the_stepper_and_the_checklist_work_in_firefox",
    "tests/browser/test_site.py::test_the_site_works_in_firefox",
    "tests/project/wine/test_readme.py::",
    "tests/project/test_dependency_versions.py::test_the_default_tier_passes_with_the_newest",
    "tests/project/test_dependency_versions.py::test_the_private_apis_that_we_use_exist_beyond",
)
STACKS = [Stack((name,)) for name in ("mysql", "mariadb", "postgresql", "sqlite")]
EXAMPLE = """
import pytest

def test_quick(): ...

@pytest.mark.slow
def test_slow(): ...

@pytest.mark.needs("php")
def test_php(): ...

@pytest.mark.needs("wine")
def test_wine(): ...

@pytest.mark.slow
@pytest.mark.parametrize("database", [
    pytest.param("mysql", marks=pytest.mark.stack("mysql", preferred=True)),
    pytest.param("sqlite", marks=pytest.mark.stack("sqlite")),
    "unmarked",
])
@pytest.mark.parametrize("listing", ["debit", "mysql"])
def test_on(listing, database): ...
"""
ON_MYSQL = {"on[debit-mysql]", "on[mysql-mysql]"}
ON_SQLITE = {"on[debit-sqlite]", "on[mysql-sqlite]"}
IN_FULL = {"quick", "slow", "php", "on[debit-unmarked]", "on[mysql-unmarked]", *ON_MYSQL}


def collect(*options, **settings):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *options]
    return subprocess.check_output(command, text=True, **settings)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options, expected",
    [
        ([], {"quick"}),
        (["--full"], IN_FULL),
        (["test_example.py"], IN_FULL),
        (["--all"], {*IN_FULL, *ON_SQLITE, "wine"}),
        (["-k", "sqlite"], ON_SQLITE),
    ],
)
def test_what_a_command_selects(options, expected, tmp_path):
    (tmp_path / "test_example.py").write_text(EXAMPLE)
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    plugins = ["-p", "tests.tiers", "-p", "tests.stacks", "--disable-warnings"]
    output = collect(*plugins, *options, cwd=tmp_path, env=environment)
    assert set(re.findall(r"::test_(.*)", output)) == expected


def test_subjects_are_spread_over_the_stacks_whatever_their_order():
    subjects = [f"listing {number}" for number in range(40)]
    chosen = [choose(subject, STACKS) for subject in subjects]
    assert set(chosen) == set(STACKS)
    assert chosen == [choose(subject, reversed(STACKS)) for subject in subjects]


@pytest.mark.slow
def test_full_collects_every_test_function_except_the_weekly_ones():
    written = {
        f"{path.relative_to(ROOT).as_posix()}::{name}"
        for path in (ROOT / "tests").rglob("*.py")
        if "node_modules" not in path.parts
        for name in function_names(path)
    }
    lines = re.findall(r"(?m)^(tests/[^:\s]+)::(?:\w+::)?(\w+)", collect("--full", cwd=ROOT))
    collected = {"::".join(line) for line in lines}
    assert written - collected == {name for name in written if name.startswith(WEEKLY)}


def function_names(path):
    """The test functions of a file, also those in classes."""
    body = ast.parse(path.read_text("utf-8")).body
    body += [member for node in body if isinstance(node, ast.ClassDef) for member in node.body]
    functions = (node for node in body if isinstance(node, ast.FunctionDef))
    return [node.name for node in functions if node.name.startswith("test_")]


@pytest.mark.parametrize(
    "arguments, further_runs",
    [
        ([], 0),
        (["--full"], 0),
        (["--all", "tests/facts"], 0),
        (["--all"], len(runner.OTHER_STACKS)),
    ],
)
def test_only_all_adds_runs_and_a_failure_in_any_of_them_counts(
    arguments, further_runs, monkeypatch
):
    for failing in range(1 + further_runs):
        statuses = [int(number == failing) for number in range(1 + further_runs)]
        monkeypatch.setattr(runner, "run", lambda _, statuses=statuses: statuses.pop(0))
        assert runner.main(arguments) == 1
        assert statuses == []
