"""The `locklab explore` commands that the checklist prints pass on the patterns' own PHP code."""

import argparse
import shlex
import tomllib
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.command.commands import main
from locklab.command import explore_options
from locklab.command.invariants import parse_invariant
from tests.lockcourse.checklist.patterns.harness.catalogue import databases

WORKERS = tomllib.loads(Path(__file__).with_name("verify_workers.toml").read_text("utf-8"))
#: test_recommended_locks.py runs the commands for Redis locks.
PATTERNS = [
    pattern
    for pattern in code_ids()
    if (options := load_text(pattern).verify.options) and "correct-lock" not in options
]
PRELUDE = """
$n = getenv('LABKIT_WORKER') === 'A' ? 1 : 2;
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
if ($driver = getenv('DB_CONNECTION')) {
    $db = new PDO("$driver:host=" . getenv('DB_HOST') . ';port=' . getenv('DB_PORT') . ';dbname='
        . getenv('DB_DATABASE'), getenv('DB_USERNAME'), getenv('DB_PASSWORD'));
}
function post($body, ...$headers) {
    $headers[] = 'Content-Type: text/plain';
    $request = ['http' => ['method' => 'POST', 'content' => $body, 'header' => $headers]];
    return @file_get_contents(getenv('API_URL'), false, stream_context_create($request))
        ?: throw new RuntimeException('No reply.');
}
"""


def arguments(pattern, database, variant=""):
    return shlex.split(load_text(pattern).verify_for(variant).command("php", database))[2:]


def runs():
    for pattern in PATTERNS:
        for database in sorted(set(databases(pattern)) - {"sqlite", "mariadb"}):
            is_primary = database != "postgresql"
            marks = [
                pytest.mark.needs("php", "virtual-time", *filter(None, [database])),
                pytest.mark.stack(database, preferred=is_primary),
            ]
            yield pytest.param(pattern, database, "call", 0, marks=marks)
            if is_primary and "bug" in WORKERS.get(pattern, {}):
                yield pytest.param(pattern, database, "bug", 1, marks=marks)


@pytest.mark.parametrize("pattern", PATTERNS)
def test_command_parses_and_selects_the_readers_database(pattern):
    assert pattern in WORKERS, "Add a worker to verify_workers.toml."
    parser = argparse.ArgumentParser()
    explore_options.add_to(parser)
    for database in set(databases(pattern)) - {"sqlite"}:
        options = parser.parse_args(arguments(pattern, database))
        assert options.dialect == (database or None)
        assert [parse_invariant(check) for check in options.check]


@pytest.mark.parametrize("pattern, database, worker, exit_code", list(runs()))
def test_command_gives_the_right_verdict(
    pattern, database, worker, exit_code, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    assert explore(pattern, database, worker) == exit_code


@pytest.mark.needs("php", "virtual-time", "mysql")
def test_the_coupon_has_a_command_for_its_own_table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert explore("conditional_update", "mysql", "call", "coupon") == 0
    assert explore("conditional_update", "mysql", "bug", "coupon") == 1


def explore(pattern, database, worker, variant=""):
    code = render(pattern, "php", database, variant)
    lines = WORKERS[pattern][variant] if variant else WORKERS[pattern]
    Path("worker.php").write_text(code.source + PRELUDE + lines[worker])
    Path("schema.sql").write_text(code.schema + lines.get("seed", ""))
    Path("reply.json").write_text('{"status": "ok"}')
    return main(["explore", *arguments(pattern, database, variant), *lines.get("bounds", [])])
