"""The command, `assert_holds`, `explore` and the dry run reach one verdict for one reason."""

import json
import shlex
import sys
from pathlib import Path

import pytest

from lockcourse.exercises.php import DB, REDIS, PhpAnswer
from locklab import assert_holds, explore, process
from locklab.__main__ import main
from locklab.command.invariants import parse_invariant
from locklab.stores import mariadb
from locklab.stores.http_stub import HttpStub
from tests.locklab.programs.conftest import PRELUDE

pytestmark = pytest.mark.needs("php")
HOLDS = "holds within bounds"
SCHEMA = "CREATE TABLE item (id INT PRIMARY KEY, stock INT)"
COUNT = "$redis->incr('n');"
READ = "file_get_contents(getenv('PAY') . '/charges');"
CHARGE = """file_get_contents(getenv('PAY') . '/charges', false, stream_context_create(['http' => [
    'method' => 'POST', 'header' => 'Content-Type: text/plain', 'content' => '%s']]));"""
DEFAULT = "serializable-outcome"


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("schema.sql").write_text(SCHEMA)
    Path("reply.txt").write_text("ok")


def program(code):
    Path("worker.php").write_text(PRELUDE + code)
    return "php worker.php"


def declaring(**resources):
    return lambda lab: [setattr(lab.shared, *item) for item in resources.items()]


@pytest.mark.parametrize(
    ("reason", "code", "check"),
    [
        pytest.param("database_unused", COUNT, DEFAULT, marks=pytest.mark.needs("mariadb")),
        ("stub_unused", COUNT, DEFAULT),
        ("stub_read_after_write", CHARGE % "a" + READ + COUNT, DEFAULT),
        ("similar_effects", CHARGE % "a" + CHARGE % "b", "one-effect-per-key"),
    ],
    ids=["database_unused", "stub_unused", "stub_read_after_write", "similar_effects"],
)
def test_every_front_end_has_the_same_doubt(reason, code, check, monkeypatch, capsys):
    command = program(code)
    if reason == "database_unused":
        flag, value = "sql", "schema.sql"
        worker, setup = process(command, database="db"), declaring(db=mariadb(SCHEMA))
    else:
        flag, value, stubs = "http", "PAY=reply.txt", {"PAY": HttpStub(b"ok", "text/plain")}
        worker, setup = process(command, http=stubs), declaring(**stubs)

    result = explore(worker, setup=setup, check=parse_invariant(check), workers="A")
    assert (result.verdict, [doubt.reason for doubt in result.doubts]) == ("undecided", [reason])

    words = shlex.split(f"'{command}' --{flag} {value} --check {check} --workers A --json")
    for mode, exit_code in (([], 2), (["--dry-run"], 3)):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *words, *mode])
        assert main() == exit_code
        doubts = json.loads(capsys.readouterr().out)["doubts"]
        assert [doubt["code"] for doubt in doubts] == [reason]

    with pytest.raises(AssertionError) as raised:
        assert_holds(command, check=check, workers="A", **{flag: value})
    assert doubts[0]["message"] in " ".join(str(raised.value).replace("Next:", "").split())


@pytest.mark.needs("mariadb")
def test_it_is_enough_that_one_worker_uses_the_database():
    def insert(me):
        me.shared.db.execute("INSERT INTO item VALUES (1, 1)")

    workers = {"A": process(program(COUNT), database="db"), "B": insert}
    assert assert_holds(workers, setup=declaring(db=mariadb(SCHEMA))).verdict == HOLDS


@pytest.mark.needs("mariadb")
def test_an_answer_that_is_handed_its_connection_need_not_use_it():
    """The course's graders connect for the learner, so the address cannot be wrong."""
    Path("answer.php").write_text("<?php function count_it($db, $redis) { $redis->incr('n'); }")
    worker = PhpAnswer(Path("answer.php").resolve()).function("count_it", DB, REDIS)()
    assert assert_holds(worker, setup=declaring(db=mariadb(SCHEMA))).verdict == HOLDS


def test_a_stub_remembers_nothing_from_an_earlier_search():
    stubs = {"PAY": HttpStub(b"ok", "text/plain")}

    def reasons(code):
        worker = {"A": process(program(code + COUNT), http=stubs)}
        result = explore(worker, setup=declaring(**stubs), check=parse_invariant(DEFAULT))
        return [doubt.reason for doubt in result.doubts]

    assert reasons(CHARGE % "a" + READ) == ["stub_read_after_write"]
    assert reasons(READ + CHARGE % "a") == []
    assert reasons("") == ["stub_unused"]
