"""The Agent Skill has the standard format, and its commands and tests work."""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest import TestCase

import pytest
import yaml

from lockcourse.checklist.model import catalogue
from lockcourse.command import commands
from locklab.command.commands import explore_arguments
from tests.locklab.programs.test_laravel_guide import APPLICATION, PHPUNIT_XML, assert_is_a_search
from tests.project.source import ROOT

SKILL = ROOT / "locklab/skills/race-conditions/SKILL.md"
_, FRONT_MATTER, PAGE = SKILL.read_text("utf-8").split("---\n", 2)
LARAVEL, DJANGO, JOB, DECIDE, PHP_TEST, DJANGO_TEST = re.findall(r"(?ms)^```\w+\n(.*?)^```", PAGE)


def test_the_front_matter_follows_the_specification():
    fields = yaml.safe_load(FRONT_MATTER)
    assert set(fields) == {"name", "description", "license", "compatibility"}
    assert fields["name"] == SKILL.parent.name
    assert 0 < len(fields["description"]) <= 1024 and len(fields["compatibility"]) <= 500


def test_the_pages_patterns_and_options_that_it_names_exist():
    explore_arguments(parser := argparse.ArgumentParser())
    for expression, existing in {
        r"`([\w-]+\.md)`": os.listdir(ROOT / "docs"),
        r"`([a-z]+_[a-z_]+)`": catalogue().patterns,
        r"`(--[a-z-]+)": re.findall(r"--[a-z-]+", parser.format_help()),
    }.items():
        assert set() < set(re.findall(expression, PAGE)) <= set(existing)


def test_the_help_gives_whole_paths_on_a_narrow_screen(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "30")
    with pytest.raises(SystemExit, match="0"):
        commands.main(["--help"])
    lines = capsys.readouterr().out.splitlines()
    assert {f"  {SKILL}", f"  {ROOT / 'docs/README.md'}"} <= set(lines)


def test_the_help_keeps_names_with_hyphens_whole(capsys):
    with pytest.raises(SystemExit, match="0"):
        commands.main(["explore", "--help"])
    assert not re.findall(r"\w+-\n", capsys.readouterr().out)


def test_the_decide_command_prints_code(capsys):
    assert commands.main(shlex.split(DECIDE)[1:]) == 0
    assert "public function takeStock(" in capsys.readouterr().out


@pytest.mark.needs("php", "virtual-time")
def test_only_correct_lock_finds_the_release_of_another_workers_lock():
    correct_lock, no_pauses = re.findall(r"`(--check [\w-]+|--pauses \d)`", PAGE)
    search = ["explore", f"php {ROOT}/examples/php/sell.php", "--set", "stock=5"]
    assert commands.main([*search, *correct_lock.split()]) == 1
    assert commands.main([*search, *no_pauses.split()]) == 0


@pytest.mark.parametrize("script", [LARAVEL, DJANGO, JOB], ids=["laravel", "django", "job"])
def test_a_script_has_valid_options(script):
    [query] = re.findall(r"`sh tests/race.sh (--check .+?)`", PAGE)
    command = script[script.index("locklab explore") :].replace("\\\n", "")
    assert_is_a_search(shlex.split(command.replace('"$@"', query))[1:])


@pytest.mark.needs("current-php", "mysql", "virtual-time")
def test_the_laravel_script_fails_on_the_bug(tmp_path, current_php_on_path, monkeypatch):
    shop = shutil.copytree(APPLICATION, tmp_path / "my shop")
    (shop / "tests/race.sh").write_text(LARAVEL, "utf-8")
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    result = subprocess.run(["sh", "tests/race.sh"], cwd=shop, capture_output=True, text=True)
    assert result.returncode == 1 and "FAILED: " in result.stdout, result.stdout + result.stderr
    assert "app/Http/Controllers/VoucherController.php" in result.stdout


@pytest.fixture(params=[0, 1, 2])
def exit_code(request, tmp_path):
    """Write a check that ends with this code, unless it inherits a setting of phpunit.xml."""
    (tmp_path / "my shop/tests").mkdir(parents=True)
    script = f'[ -z "$SESSION_DRIVER" ] || exit 9; echo "the report"; exit {request.param}'
    (tmp_path / "my shop/tests/race.sh").write_text(script, "utf-8")
    return request.param


@pytest.mark.needs("phpunit")
def test_the_laravel_test_passes_only_if_the_check_does(exit_code, tmp_path):
    (tmp_path / "phpunit.xml").write_text(PHPUNIT_XML, "utf-8")
    (tmp_path / "RaceTest.php").write_text(
        f"""<?php
        function base_path() {{ return __DIR__ . '/my shop'; }}
        class RaceTest extends PHPUnit\\Framework\\TestCase {{
            public function testRace(): void {{ {PHP_TEST} }}
        }}""",
        "utf-8",
    )
    result = subprocess.run(
        ["phpunit", "RaceTest.php"], cwd=tmp_path, capture_output=True, text=True
    )
    assert result.returncode == (exit_code != 0), result.stdout
    assert ("the report" in result.stdout) == (exit_code != 0)


def test_the_django_test_passes_only_if_the_check_does(exit_code, tmp_path):
    settings = SimpleNamespace(BASE_DIR=tmp_path / "my shop")
    names = {"self": TestCase(), "settings": settings, "subprocess": subprocess}
    with pytest.raises(AssertionError, match="the report") if exit_code else nullcontext():
        exec(DJANGO_TEST, names)
