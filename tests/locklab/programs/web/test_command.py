"""Requests and programs on the command line and in `assert_holds`, which share their code."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from locklab import LabkitError, assert_holds, mutual_exclusion, process, request
from locklab.__main__ import main
from tests.requirements import linux_only

APP = """<?php
$redis = new Redis();
$redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
function respond($status, $text) { http_response_code($status); exit($text); }
$path = $_SERVER["REQUEST_URI"];
if ($path == "/login") { setcookie("user", $_POST["name"]); respond(200, "Hello"); }
if (!isset($_COOKIE["user"])) { respond(401, "Who are you?"); }
if ($path == "/atomic") { respond($redis->del("voucher") ? 200 : 403, ""); }
if (!$redis->get("voucher")) { respond(403, "Already used"); }
$redis->del("voucher");
"""
CONNECT = '<?php $r = new Redis(); $r->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));\n'
LOGIN = "POST /login --form name=ana"
HEADLINE = 'FAILED: both got 200; one at a time, the second gets 403 ("Already used").'


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("index.php").write_text(APP)
    Path("seed.php").write_text(CONNECT + '$r->set("voucher", 5);')
    Path("sell.php").write_text(CONNECT + '$r->set("voucher", $r->get("voucher") - 1);')


@pytest.fixture
def run(monkeypatch, capsys):
    def run(*words):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *words])
        try:
            code = main()
        except SystemExit as stopped:
            code = stopped.code
        return code, "".join(capsys.readouterr())

    return run


def failure_of(worker, **options):
    with pytest.raises(AssertionError) as raised:
        assert_holds(worker, **options)
    return str(raised.value)


def replay_line(report):
    return report.partition("Replay it")[2].splitlines()[1]


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["POST /redeem"], "needs an application"),
        (["POST", "/redeem", "code=XMAS"], '"POST /redeem code=XMAS" is a request'),
        (["--app", "index.php"], "--app is given, but no worker sends a request"),
        (["--app", "index.php", "/redeem"], "--app is given"),
        (["--before", LOGIN, "php sell.php"], "--before is given"),
        (["--app", "index.php", "POST /a", "POST /b"], "assign each to a worker"),
        pytest.param(
            ["--app", "missing.php", "POST /a"],
            "does not exist",
            marks=linux_only("checking a request"),
        ),
    ],
)
def test_a_request_and_an_application_need_each_other(run, words, message):
    code, output = run(*words)
    assert code == 3
    assert message in output


@pytest.mark.parametrize(
    ("worker", "options", "message"),
    [
        ("true", {"pause": 0}, "Did you mean --pauses?"),
        ("true", {"pauses": "many"}, "invalid int value"),
        ("true", {"pauses": 1.5}, "invalid int value"),
        ("true", {"pauses": True}, "expected one argument"),
        ("true", {"first": "no"}, "expected True or False"),
        ("true", {"dialect": "oracle"}, "invalid choice: 'oracle'"),
        ("true", {"dry_run": True}, "always searches"),
        ("true", {"setup": lambda lab: None}, "Python objects need a setup function"),
        ("true", {"check": mutual_exclusion.on("lock:*")}, "as for --check"),
        ({"A": "true", "B": lambda me: None}, {}, "Wrap the text in process"),
    ],
)
def test_assert_holds_rejects_what_the_command_cannot_run(worker, options, message):
    with pytest.raises(LabkitError) as raised:
        assert_holds(worker, **options)
    assert message in str(raised.value)


@pytest.mark.needs("php")
class TestWithPhp:
    def test_a_test_fails_with_the_commands_report_and_a_working_replay_line(self, run):
        options = {"app": "index.php", "setup": "php seed.php", "before": LOGIN, "first": True}
        report = failure_of("POST /redeem", **options)
        words = "--app", "index.php", "--setup", "php seed.php", "--before", LOGIN, "--first"
        code, output = run("POST /redeem", *words, "--save", "race.md", "--html", "race.html")
        assert code == 1
        assert report.strip().startswith(HEADLINE)
        assert "index.php:9" in report
        assert report.replace(replay_line(report), "").strip() in output.replace(
            replay_line(output), ""
        )
        assert all("both got 200" in Path(name).read_text() for name in ("race.md", "race.html"))
        replayed = subprocess.run(
            f"{replay_line(report)} --json", shell=True, cwd="/", capture_output=True, text=True
        )
        assert replayed.returncode == 1, replayed.stderr
        assert [each["status"] for each in json.loads(replayed.stdout)["responses"]] == [200, 200]

    def test_a_correct_request_passes_in_any_thread(self):
        worker = request("index.php", "POST /atomic", before=[LOGIN])
        with ThreadPoolExecutor() as pool:
            result = pool.submit(assert_holds, worker, set={"voucher": 1}).result()
        assert result.verdict == "holds within bounds"

    @pytest.mark.parametrize("mode", [[], ["--dry-run"]])
    def test_a_missing_login_is_an_error(self, run, mode):
        code, output = run(
            "POST /atomic",
            "--app",
            "index.php",
            "--before",
            f"A={LOGIN}",
            "--set",
            "voucher=1",
            *mode,
        )
        assert code == 3
        assert 'worker B got 401 ("Who are you?")' in output
        assert "--before" in output

    @pytest.mark.slow
    def test_a_request_can_race_a_program_and_the_report_compares_the_responses(self):
        workers = {"A": "POST /redeem Cookie:user=ana", "B": "php sell.php"}
        report = failure_of(workers, app="index.php", set={"voucher": 5}, first=True)
        assert "Responses: A got 200, as in a serial run." in report

    @pytest.mark.parametrize("setup", ["php seed.php", lambda lab: lab.redis.set("voucher", 5)])
    def test_a_process_fails_with_its_source_lines_anomaly_and_pattern(self, setup):
        report = failure_of(process("php sell.php"), setup=setup, first=True)
        assert all(text in report for text in ("sell.php:2", "Lost update", "Fix:"))
        assert ("replay(" if callable(setup) else "explore 'php sell.php'") in report
