"""The commands of docs/laravel.md print what the guide shows."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.locklab.programs.test_page import first_fix
from tests.project.source import ROOT

APPLICATION = ROOT / "examples/laravel-app"
BLOCKS = re.findall(r"(?ms)^```(\w+)\n(.*?)^```", (ROOT / "docs/laravel.md").read_text("utf-8"))
EXIT_CODES = {"PASSED": 0, "FAILED": 1, "UNDECIDED": 2}
LOCKLAB = shlex.join([sys.executable, "-m", "locklab"])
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


def blocks(language):
    return [text for kind, text in BLOCKS if kind == language]


def words(text):
    return " ".join(text.split())


def run_search(name, program, folder, instead=None):
    """Follow the guide up to one search, skip the earlier ones, and run `program` as locklab."""
    clone = folder / "clone"
    clone.mkdir()
    (clone / "examples").symlink_to(ROOT / "examples")
    *earlier, search = blocks("sh")[: SEARCHES.index(name) + 2]
    locklab = f'locklab() {{ {program} "$@"; }}'
    script = "\n".join(["locklab() { :; }", *earlier, locklab, instead or search])
    return subprocess.run(["bash", "-ec", script], cwd=clone, capture_output=True, text=True)


def arguments_of_the_fix(folder):
    return run_search("fix", r'printf "%s\n"', folder).stdout.splitlines()


def assert_prints_its_report(name, folder):
    expected = dict(zip(SEARCHES, blocks("text"), strict=True))[name]
    result = run_search(name, LOCKLAB, folder)
    status = re.match(r"\w+", expected)[0]
    assert result.returncode == EXIT_CODES[status], result.stdout + result.stderr
    pattern = ".*".join(re.escape(words(part)) for part in expected.split("...") if part.strip())
    assert re.match(pattern, words(result.stdout)), result.stdout
    if name in ("race", "lock", "job"):  # The searches "fix" and "job-fix" pass with this fix.
        assert first_fix(result.stdout).startswith("Conditional update"), result.stdout
        assert len(result.stdout.splitlines()) <= (25 if name == "lock" else 20), result.stdout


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


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize("name", SEARCHES)
def test_a_search_prints_the_report_that_follows_it(name, tmp_path, current_php_on_path):
    assert_prints_its_report(name, tmp_path)


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
def test_the_expired_lease_takes_at_most_forty_runs(tmp_path, current_php_on_path):
    script = command_with("voucher-lock.php").rstrip() + " --json --first"
    result = json.loads(run_search("lock", LOCKLAB, tmp_path, instead=script).stdout)
    assert result["counterexample"]["anomaly"] == "expired lease"
    assert result["program_runs"] <= 40


def test_the_guide_and_the_readme_start_with_the_first_search():
    search = blocks("sh")[1]
    assert BLOCKS[0] == ("console", f"$ {search}")
    assert search in (ROOT / "README.md").read_text("utf-8")


def command_with(text):
    """Return the shell block that contains a text, without its prompts."""
    [block] = (each for each in blocks("sh") + blocks("console") if text in each)
    return re.sub(r"(?m)^\$ ", "", block)


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
def test_the_fix_passes_for_a_double_click_behind_a_throttle(tmp_path, current_php_on_path):
    script = """
        cp fixes/voucher-conditional-update.php app/Http/Controllers/VoucherController.php
        sed -i "s/'redeem'])/&->middleware('throttle:60,1')/" routes/web.php
        locklab explore "POST /vouchers/redeem code=XMAS" --as 1"""
    result = run_search("fix", LOCKLAB, tmp_path, instead=script)
    report = "PASSED within bounds. Not checked: whether `throttle` enforces its limit."
    assert result.returncode == 0 and result.stdout.startswith(report), result.stdout


RESTORE_JOB = "cp ../clone/examples/laravel-app/app/Jobs/PlaceOrder.php app/Jobs"
EDIT_TASK = "sed -i 's/->onOneServer()/%s/' app/Console/Kernel.php"


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("command", "bug", "cause"),
    [
        pytest.param("--ignore", RESTORE_JOB, "Check-then-act", id="job-fix"),
        pytest.param("stock < 0", RESTORE_JOB, "Check-then-act", id="job-query"),
        pytest.param("schedule:run", EDIT_TASK % "", "No record of A's run", id="every-server"),
        pytest.param(
            "schedule:run", EDIT_TASK % "->withoutOverlapping()", "already released", id="released"
        ),
    ],
)
def test_a_passing_search_fails_on_its_bug(command, bug, cause, tmp_path, current_php_on_path):
    """The search "fix" is not listed, because it has the same command as "race"."""
    result = run_search("scheduler", LOCKLAB, tmp_path, instead=f"{bug}\n{command_with(command)}")
    assert result.returncode == 1 and cause in words(result.stdout), result.stdout + result.stderr


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("option", "report"),
    [
        ("", "PASSED"),
        pytest.param("->withoutOverlapping()", "the row (1, 1,", marks=pytest.mark.upstream_bug),
    ],
)
def test_schedulers_that_start_together(option, report, tmp_path, current_php_on_path):
    command = command_with("schedule:run").replace("sleep 5", "sleep 0")
    script = EDIT_TASK % f"&{option}" + f"\n{command}"
    assert report in run_search("scheduler", LOCKLAB, tmp_path, instead=script).stdout


@pytest.mark.needs("php", "mariadb", "laravel-framework", "virtual-time")
def test_the_first_search_works_with_the_systems_laravel(tmp_path):
    """Debian 12 has Laravel 8."""
    assert_prints_its_report("race", tmp_path)


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("job", "driver", "anomaly"),
    [
        ("app/Jobs/PlaceOrder.php", "database", "Check-then-act"),
        ("fixes/without-overlapping.php", "redis", "Expired lease"),
    ],
)
def test_workers_that_run_one_job_oversell(job, driver, anomaly, shop, current_php_on_path):
    shutil.copy(APPLICATION / job, shop / "app/Jobs/PlaceOrder.php")
    command = f"""{LOCKLAB} explore "php artisan queue:work --once" --dialect mariadb --first
        --setup "php artisan migrate" --setup "php artisan db:seed LastItemSeeder" """
    environment = os.environ | {"QUEUE_CONNECTION": driver, "CACHE_STORE": driver}
    result = subprocess.run(
        shlex.split(command), cwd=shop, env=environment, capture_output=True, text=True
    )
    assert result.returncode == 1, result.stdout + result.stderr
    assert anomaly in result.stdout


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


@pytest.mark.needs("phpunit", "current-php", "mariadb", "virtual-time")
def test_the_phpunit_test_finds_the_race(shop, current_php_on_path):
    """Other tests show that it runs the guide's search, and that this passes after the fix."""
    result = run_phpunit(shop, Path(sys.executable).parent)
    assert result.returncode == 1 and "VoucherController.php:" in result.stdout, result.stdout


def test_the_listings_are_from_the_application():
    source = words("".join(file.read_text("utf-8") for file in APPLICATION.rglob("*.php")))
    assert [listing for listing in blocks("php") if words(listing) not in source] == []


@pytest.mark.mariadb_only
@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("fix", "update.php app/Http/Controllers/VoucherController.php\nlocklab"),
        ("job-fix", "--ignore"),
    ],
)
def test_a_fix_passes_with_mariadbs_snapshot_isolation(
    name: str, command: str, tmp_path: Path, current_php_on_path: None
) -> None:
    option = "'options' => [PDO::MYSQL_ATTR_INIT_COMMAND => 'SET innodb_snapshot_isolation = ON'],"
    script = f'sed -i "/strict/a {option}" config/database.php\n'
    script += f"{command_with(command).rstrip()} --dialect mariadb"
    result = run_search(name, LOCKLAB, tmp_path, instead=script)
    assert result.returncode == 0, result.stdout + result.stderr
