"""`locklab explore --dry-run` lists commands, cost and all obstacles, and gives no verdict."""

import json
import re
import sys

import pytest

from locklab.__main__ import main
from tests.locklab.programs.conftest import PRELUDE

pytestmark = pytest.mark.needs("php")
RACY = "$redis->set('n', $redis->get('n') + 1);"


@pytest.fixture
def dry_run(tmp_path, monkeypatch, capsys):
    """Run the PHP code of workers A and B. Return the exit code and the output."""
    monkeypatch.chdir(tmp_path)

    def run(a, b, *options):
        for name, code in (("a", a), ("b", b)):
            (tmp_path / f"{name}.php").write_text(PRELUDE + code)
        arguments = ["A=php a.php", "B=php b.php", "--dry-run", *options]
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *arguments])
        try:
            code = main()
        except SystemExit as stopped:
            code = stopped.code
        output = capsys.readouterr()
        return code, json.loads(output.out) if "--json" in options else output.out + output.err

    return run


def codes(data):
    return [doubt["code"] for doubt in data["doubts"]]


def test_each_worker_starts_from_the_initial_data_and_nothing_passes(dry_run):
    code, text = dry_run(RACY, f"usleep(50000); {RACY}", "--set", "n=5")
    assert code == 2
    assert text.startswith("DRY RUN: no obstacle found.")
    assert "Worker A: 2 steps, returned." in text and "time passes to 50 ms" in text
    assert text.count("SET n 6 -> OK") == text.count("Data changed: n.") == 2
    assert re.search(r"Cost: [0-9.]+ s per run", text) and "--seconds 300 allows about" in text
    assert "PASSED" not in text and "holds" not in text


def test_a_worker_that_cannot_run_does_not_hide_the_other_obstacles(dry_run):
    b = """
    foreach (['SET', 'HSET'] as $command) {
        try { $redis->rawCommand($command, 'k'); } catch (RedisException) {}
    }
    $redis->set('owner', getmypid());
    exit(7);
    """
    code, data = dry_run("$redis->rawCommand('MONITOR');", b, "--json")
    assert (code, data["exit_code"], data["verdict"]) == (3, 3, "not run")
    assert codes(data) == [
        "simulation_error",
        "unfinished_alone",
        "command_rejected",
        "command_rejected",
        "process_id_as_value",
    ]
    assert data["seconds_per_run"] is None
    assert [run["changed"] for run in data["dry_run"]] == [[], ["owner"]]


def test_the_time_limit_stops_the_workers_before_their_first_command(dry_run):
    code, data = dry_run(RACY, RACY, "--json", "--seconds=0")
    assert (code, codes(data)) == (3, ["unfinished_alone"] * 2)
    assert "Allow more time with --seconds" in data["doubts"][0]["message"]


def test_a_worker_that_never_ends(dry_run):
    code, text = dry_run("while (true) { $redis->get('job'); }", RACY)
    assert code == 3
    assert "Worker A had not finished after 1,000 steps" in text
    assert "... 970 steps (add --trace" in text


def test_invariants_and_stubs_that_the_workers_do_not_exercise(dry_run, tmp_path):
    (tmp_path / "reply.json").write_text("{}")
    checks = ["--check=final:stock=1", "--check=no-self-deadlock", "--check=mutual-exclusion"]
    b = f'echo "labkit: enter\\n"; {RACY} echo "labkit: leave\\n";'
    _, data = dry_run(RACY, b, "--json", "--http=PAY_URL=reply.json", *checks)
    assert codes(data) == ["stub_unused", "data_not_reached", "section_not_entered"]


def test_a_caused_worker_runs_after_its_cause(dry_run):
    b = f'{RACY} echo "labkit: note sent\\n";'
    code, data = dry_run(RACY, b, "--json", "--after=A=B:note sent")
    assert code == 2
    last_commands = [(run["worker"], run["steps"][-1]["command"]) for run in data["dry_run"]]
    assert last_commands == [("B", "SET n 1"), ("A", "SET n 2")]
    assert codes(dry_run(RACY, RACY, "--json", "--after=A=B:note sent")[1]) == ["cause_missing"]


@pytest.mark.parametrize("option", ["--replay=A", "--save=race.md", "--html=race.html"])
def test_options_that_need_a_schedule_are_refused(dry_run, option):
    code, text = dry_run(RACY, RACY, option)
    assert code == 3 and "--dry-run cannot be combined" in text
