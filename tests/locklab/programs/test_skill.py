"""The Agent Skill has the standard format, and its commands lead from a race to a test."""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
import yaml

from lockcourse.checklist.model import catalogue
from lockcourse.command import commands
from locklab.command.commands import explore_arguments
from tests.locklab.programs.test_laravel_guide import APPLICATION, PHPUNIT_XML
from tests.project.source import ROOT

SKILL = ROOT / "locklab/skills/race-conditions/SKILL.md"
_, FRONT_MATTER, PAGE = SKILL.read_text("utf-8").split("---\n", 2)
LARAVEL, DJANGO, JOB, DECIDE, PHP_TEST, DJANGO_TEST = re.findall(r"(?ms)^```\w+\n(.*?)^```", PAGE)
CONTROLLER = "app/Http/Controllers/VoucherController.php"
FEATURE_TEST = f"""<?php
require 'bootstrap/autoload.php';
require 'bootstrap/app.php';
class RaceTest extends PHPUnit\\Framework\\TestCase {{
    public function testRace(): void {{
        chdir('/');
        {PHP_TEST}
    }}
}}"""
#: What a project from `startproject shop` needs besides. Each text is appended to its file.
DJANGO_FILES = {
    "shop/settings.py": """
import os
if "LABKIT_WORKER" in os.environ:
    server = {key: os.environ["DB_" + key] for key in ("NAME", "USER", "HOST", "PORT")}
    DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", **server}}
INSTALLED_APPS += ["shop"]
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
LOGIN_REDIRECT_URL = "/"
""",
    "shop/models.py": """
from django.db import models
class Voucher(models.Model):
    code = models.TextField()
    redeemed = models.BooleanField(default=False)
""",
    "shop/urls.py": """
from django.contrib.auth.decorators import login_required
from django.contrib.auth.views import LoginView
from django.db import transaction
from django.http import HttpResponse
from shop.models import Voucher
@login_required
@transaction.atomic
def redeem(request):
    voucher = Voucher.objects.get(code=request.POST["code"])
    if voucher.redeemed:
        return HttpResponse(status=403)
    voucher.redeemed = True
    voucher.save()
    return HttpResponse()
urlpatterns += [
    path("", lambda request: HttpResponse("Welcome")),
    path("accounts/login/", LoginView.as_view(template_name="admin/login.html")),
    path("vouchers/redeem/", redeem),
]
""",
    "shop/tests.py": f"""
import subprocess
from django.conf import settings
from django.test import SimpleTestCase
class RaceTest(SimpleTestCase):
    def test_race(self):
{textwrap.indent(DJANGO_TEST, " " * 8)}
""",
    "seed.py": """
from django.contrib.auth.models import User
from shop.models import Voucher
Voucher.objects.create(code="XMAS")
for name in ("ana", "ben"):
    User.objects.create_user(name, password="secret")
""",
    "tests/race.sh": DJANGO,
}
needs_laravel = pytest.mark.needs("current-php", "mysql", "virtual-time")


def run(command, folder, exit_code):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    result = subprocess.run(
        command,
        shell=True,
        cwd=folder,
        env=os.environ | {"PATH": path},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    assert result.returncode == exit_code, result.stdout + result.stderr
    return result.stdout + result.stderr


@pytest.fixture
def shop(tmp_path, current_php_on_path):
    folder = shutil.copytree(APPLICATION, tmp_path / "my shop")
    (folder / "phpunit.xml").write_text(PHPUNIT_XML, "utf-8")
    (folder / "tests/race.sh").write_text(LARAVEL, "utf-8")
    (folder / "tests/RaceTest.php").write_text(FEATURE_TEST, "utf-8")
    return folder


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


@needs_laravel
@pytest.mark.needs("phpunit")
def test_the_laravel_test_fails_before_the_fix(shop):
    report = run("phpunit tests/RaceTest.php", shop, 1)
    assert "FAILED: " in report and CONTROLLER in report


@needs_laravel
def test_the_commands_for_a_job_and_a_query_meet_no_obstacle(shop):
    (shop / "tests/race.sh").write_text(LARAVEL.partition("locklab")[0] + JOB, "utf-8")
    [query] = re.findall(r"`(sh tests/race.sh --check .+?)`", PAGE)
    assert "update `products`" in run(f"{query} --dry-run --trace", shop, 2)


@pytest.mark.needs("php", "virtual-time")
def test_only_correct_lock_finds_the_release_of_another_workers_lock():
    correct_lock, no_pauses = re.findall(r"`(--check [\w-]+|--pauses \d)`", PAGE)
    search = ["explore", f"php {ROOT}/examples/php/sell.php", "--set", "stock=5"]
    assert commands.main([*search, *correct_lock.split()]) == 1
    assert commands.main([*search, *no_pauses.split()]) == 0


@pytest.mark.needs("postgresql", "virtual-time")
def test_the_django_test_fails_before_the_fix(tmp_path):
    run("python -m django startproject shop . && mkdir tests", tmp_path, 0)
    for name, text in DJANGO_FILES.items():
        with (tmp_path / name).open("a", encoding="utf-8") as file:
            file.write(text)
    run("python manage.py makemigrations shop", tmp_path, 0)
    assert "both got 200" in run("python manage.py test", tmp_path, 1)
