"""The commands of docs/laravel.md are valid, and print what the guide shows."""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from locklab.command.commands import explore_arguments
from tests.locklab.programs.test_page import first_fix, typed  # noqa: F401 (a fixture)
from tests.project.source import ROOT

APPLICATION = ROOT / "examples/laravel-app"
BLOCKS = re.findall(r"(?ms)^```(\w+)\n(.*?)^```", (ROOT / "docs/laravel.md").read_text("utf-8"))
EXIT_CODES = {"PASSED": 0, "FAILED": 1, "UNDECIDED": 2}
#: The guide's searches, in order.
SEARCHES = ["race", "lock", "fix", "job", "job-order", "job-fix", "scheduler"]
#: The settings of a new Laravel project.
PHPUNIT_XML = """<phpunit><php>
    <env name="APP_ENV" value="testing"/>
    <env name="CACHE_STORE" value="array" force="true"/>
    <env name="DB_CONNECTION" value="sqlite"/>
    <env name="DB_DATABASE" value=":memory:"/>
    <env name="QUEUE_CONNECTION" value="sync"/>
    <env name="SESSION_DRIVER" value="array"/>
</php></phpunit>"""
needs_laravel = pytest.mark.needs("current-php", "mariadb", "virtual-time")


def blocks(language):
    return [text for kind, text in BLOCKS if kind == language]


def words(text):
    return " ".join(text.split())


def run_search(name, program, folder):
    """Follow the guide up to one search, skip the earlier ones, and run `program` as locklab."""
    clone = folder / "clone"
    clone.mkdir()
    (clone / "examples").symlink_to(ROOT / "examples")
    *earlier, search = blocks("sh")[: SEARCHES.index(name) + 2]
    locklab = f'locklab() {{ {program} "$@"; }}'
    script = "\n".join(["locklab() { :; }", *earlier, locklab, search])
    return subprocess.run(["bash", "-ec", script], cwd=clone, capture_output=True, text=True)


def arguments_of_the_fix(folder):
    return run_search("fix", r'printf "%s\n"', folder).stdout.splitlines()


def assert_is_a_search(arguments):
    explore_arguments(parser := argparse.ArgumentParser())
    assert arguments[0] == "explore"
    parser.parse_args(arguments[1:])


def assert_is_the_report_of(name, exit_code, report):
    expected = dict(zip(SEARCHES, blocks("text"), strict=True))[name]
    assert exit_code == EXIT_CODES[re.match(r"\w+", expected)[0]], report
    pattern = ".*".join(re.escape(words(part)) for part in expected.split("...") if part.strip())
    assert re.match(pattern, words(report)), report
    if exit_code == 1:
        assert first_fix(report).startswith("Conditional update"), report
        assert len(report.splitlines()) <= (25 if name == "lock" else 20), report


@pytest.fixture
def follow_guide(tmp_path, monkeypatch):
    """Return a function that prepares the folder and variables of a search, and gives its words."""

    def follow(name):
        printed = run_search(name, r'printf "%s\n" "$CACHE_STORE" "$QUEUE_CONNECTION"', tmp_path)
        store, queue, *arguments = printed.stdout.splitlines()
        for variable, value in ("CACHE_STORE", store), ("QUEUE_CONNECTION", queue):
            if value:
                monkeypatch.setenv(variable, value)
        monkeypatch.chdir(tmp_path / "shop")
        return arguments

    return follow


@pytest.fixture
def search(typed):  # noqa: F811
    def run(arguments):
        output, exit_code = typed(arguments)
        return exit_code, output.out or output.err

    return run


@pytest.fixture
def shop(tmp_path):
    folder = shutil.copytree(APPLICATION, tmp_path / "application")
    (folder / "phpunit.xml").write_text(PHPUNIT_XML, "utf-8")
    return folder


def run_phpunit(shop, locklab_folder):
    return subprocess.run(
        ["phpunit", "tests/VoucherRaceTest.php"],
        cwd=shop,
        env=os.environ | {"PATH": f"{locklab_folder}{os.pathsep}{os.environ['PATH']}"},
        capture_output=True,
        text=True,
    )


@pytest.mark.needs("mariadb", "virtual-time")
@pytest.mark.parametrize(
    "laravel",
    [
        pytest.param(
            "current",
            marks=[pytest.mark.needs("current-php"), pytest.mark.stack("current", preferred=True)],
        ),
        pytest.param(  # Debian 12 has Laravel 8.
            "system",
            marks=[pytest.mark.needs("php", "laravel-framework"), pytest.mark.stack("system")],
        ),
    ],
)
def test_the_first_search_prints_the_report_that_follows_it(laravel, follow_guide, search, request):
    if laravel == "current":
        request.getfixturevalue("current_php_on_path")
    assert_is_the_report_of("race", *search(follow_guide("race")))


@needs_laravel
@pytest.mark.parametrize("name", ["fix", "scheduler"])
def test_a_later_search_prints_its_report(name, follow_guide, search, current_php_on_path):
    """test_recorded_challenge.py checks the report of the search "lock"."""
    assert_is_the_report_of(name, *search(follow_guide(name)))


@needs_laravel
def test_the_search_of_the_fixed_job_fails_on_its_bug(follow_guide, search, current_php_on_path):
    """The options that the fix needs leave the report of the search "job" unchanged."""
    arguments = follow_guide("job-fix")
    shutil.copy(APPLICATION / "app/Jobs/PlaceOrder.php", "app/Jobs")
    assert_is_the_report_of("job", *search(arguments))


@needs_laravel
def test_the_search_of_the_scheduler_fails_on_its_bug(follow_guide, search, current_php_on_path):
    arguments, kernel = follow_guide("scheduler"), Path("app/Console/Kernel.php")
    kernel.write_text(kernel.read_text("utf-8").replace("->onOneServer()", ""), "utf-8")
    exit_code, report = search(arguments)
    assert exit_code == 1 and "No record of A's run" in words(report), report


@pytest.mark.skipif(sys.platform == "win32", reason="the guide uses a POSIX shell")
@pytest.mark.parametrize("name", SEARCHES)
def test_each_search_finds_its_files_and_has_valid_options(name, tmp_path):
    result = run_search(name, r'printf "%s\n"', tmp_path)
    assert result.returncode == 0, result.stderr
    assert_is_a_search(result.stdout.splitlines())


def test_the_guide_and_the_readme_start_with_the_first_search():
    search = blocks("sh")[1]
    assert BLOCKS[0] == ("console", f"$ {search}")
    assert search in (ROOT / "README.md").read_text("utf-8")


@needs_laravel
def test_workers_on_the_database_queue_oversell(shop, search, current_php_on_path, monkeypatch):
    command = """explore "php artisan queue:work --once" --dialect mariadb --pauses 0
        --setup "php artisan migrate" --setup "php artisan db:seed LastItemSeeder" """
    monkeypatch.setenv("QUEUE_CONNECTION", "database")
    monkeypatch.setenv("CACHE_STORE", "database")
    monkeypatch.chdir(shop)
    exit_code, report = search(shlex.split(command))
    assert exit_code == 1 and "Check-then-act" in report, report


@pytest.mark.skipif(sys.platform == "win32", reason="the guide uses a POSIX shell")
def test_the_ci_step_is_the_search_that_passes(tmp_path):
    printed = run_search("fix", r'printf "%s\n" "CACHE_STORE=$CACHE_STORE"', tmp_path).stdout
    [step] = yaml.safe_load(*blocks("yaml"))
    variables = [f"{name}={value}" for name, value in step["env"].items()]
    arguments = ["explore", step["with"]["worker"], *shlex.split(step["with"]["options"])]
    assert printed.splitlines() == [*variables, *arguments]


@pytest.mark.needs("phpunit")
@pytest.mark.parametrize(
    ("exit_code", "message"),
    [(0, "OK (1 test"), (1, "found a race"), (2, "reached no verdict"), (3, "could not run")],
)
def test_the_phpunit_test_reports_each_exit_code(exit_code, message, shop, tmp_path):
    stub = tmp_path / "locklab"
    stub.write_text(
        f"""#!/bin/sh
        printf "%s\\n" "$@" > arguments
        env > environment
        echo "the report"; echo "a warning" >&2
        exit {exit_code}""",
        "utf-8",
    )
    stub.chmod(0o755)
    result = run_phpunit(shop, tmp_path)
    assert message in result.stdout
    assert (result.returncode == 0) == (exit_code == 0)
    assert ("the report\na warning" in result.stdout) == (exit_code != 0)
    assert (shop / "arguments").read_text("utf-8").splitlines() == arguments_of_the_fix(tmp_path)
    inherited = (shop / "environment").read_text("utf-8").splitlines()
    settings = re.findall(r'name="(\w+)" value="(.*?)"', PHPUNIT_XML)
    assert {f"{name}={value}" for name, value in settings}.isdisjoint(inherited)


def test_the_listings_are_from_the_application():
    source = words("".join(file.read_text("utf-8") for file in APPLICATION.rglob("*.php")))
    assert [listing for listing in blocks("php") if words(listing) not in source] == []
