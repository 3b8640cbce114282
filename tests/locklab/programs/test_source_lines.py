"""The file and line of each step, in PHP and Python programs."""

import json
import sys
from pathlib import Path

import pytest

from locklab import replay
from locklab.command.report.sources import select_frames
from locklab.programs.call_stacks import Frame, capture
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

CONNECT = "<?php $r = new Redis(); $r->connect('127.0.0.1', (int) getenv('REDIS_PORT'));"
COUNT = """
$n = $r->get('n');
$r->set('n', $n + 1);

echo 'done';
"""
SYNC = """import os, redis
def main(r):
    n = int(r.get("n") or 0)
    r.set("n", n + 1)
client = redis.from_url(os.environ["REDIS_URL"])
"""
ASYNC = """import asyncio, os, redis.asyncio
async def main(r):
    n = int(await r.get("n") or 0)
    await r.set("n", n + 1)
asyncio.run(main(redis.asyncio.from_url(os.environ["REDIS_URL"])))
"""
IN_THREAD = "import threading; threading.Thread(target=main, args=[client]).start()"
DEADLOCK = """<?php $e = getenv();
$db = new PDO("mysql:host=$e[DB_HOST];port=$e[DB_PORT];dbname=$e[DB_DATABASE]", 'u', 'p');
$id = (int) ($e['LABKIT_WORKER'] === 'A');
$db->beginTransaction();
$db->exec("UPDATE t SET n = n + 1 WHERE id = $id");
$db->exec("UPDATE t SET n = n + 1 WHERE id = " . (1 - $id));
$db->commit();
"""


@pytest.fixture
def failure(typed):  # noqa: F811
    def run(command, code, *options):
        Path("job").write_text(code)
        options = options or ("--workers", "A", "--replay", "A A", "--check", "final:n=2")
        output, exit_code = typed(["explore", command, "--json", *options])
        assert exit_code == 1, output
        data = json.loads(output.out)
        return data.get("counterexample", data)

    return run


def lines(data):
    return [
        (each["line"], each["approximate"]) for step in data["steps"] for each in step["source"]
    ]


@pytest.mark.needs("php")
def test_php_lines_are_exact_or_marked(failure):
    assert lines(failure("php job", CONNECT + COUNT)) == [(2, False), (3, False)]
    assert [mark for _, mark in lines(failure("env php job", CONNECT + COUNT))] == [True, True]


@pytest.mark.needs("php")
def test_the_programs_own_prepend_file_still_runs(failure):
    Path("connect.php").write_text(CONNECT)
    Path("own.ini").write_text("auto_prepend_file = connect.php")
    assert lines(failure("php -c own.ini job", "<?php" + COUNT)) == [(2, False), (3, False)]


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("command", "code"),
    [
        ("php -d disable_functions=pcntl_signal job", ""),
        ("php job", "if (getenv('LABKIT_STACK_LOG')) $r->get('other');"),
    ],
)
def test_the_verdict_survives_a_failed_capture(failure, command, code):
    assert lines(failure(command, CONNECT + code + COUNT)) == []


@pytest.mark.needs("php", "mariadb")
def test_blocked_and_failing_statements_have_lines(failure):
    schema = "CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (0, 0), (1, 0)"
    Path("schema.sql").write_text(schema)
    data = failure("php job", DEADLOCK, "--sql", "schema.sql")
    steps = [data["steps"][number - 1] for number in data["conflicting_steps"]]
    assert data["anomaly"] == "deadlock"
    assert lines({"steps": steps}) == [(5, False), (5, False), (6, False), (6, False)]


@pytest.mark.needs("php", "virtual-time")
def test_identical_retries_of_a_failing_command_share_a_run(php):
    attempt = "try { $redis->eval('return redis.error_reply(\"BUSY\")', []); } catch (Exception) {}"
    worker = php(f"""{attempt}
        for ($retry = 0; $retry < 3; $retry++) {{ sleep(1); {attempt} }}
        {attempt}""")
    trace = replay(worker, "A t A t A t A A", workers="A")
    starts = worker.process_starts
    stacks = dict(capture(worker, "A", trace, important=range(1, 9)))
    assert {number: stack[0].line for number, stack in stacks.items()} == {
        1: 5, 3: 6, 5: 6, 7: 6, 8: 7
    }  # fmt: skip
    assert worker.process_starts - starts == 4


@pytest.mark.slow
@pytest.mark.parametrize("code", [SYNC + IN_THREAD, ASYNC], ids=["thread", "asyncio"])
def test_python_lines(failure, code):
    assert lines(failure(f"'{sys.executable}' job", code)) == [(3, False), (4, False)]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["env PYTHONPATH=lib {}", """sh -c "PYTHONPATH='lib' {}" """])
def test_a_command_may_set_pythonpath(failure, command):
    Path("lib").mkdir()
    Path("lib/counter.py").write_text(SYNC)
    data = failure(command.format(f"'{sys.executable}' job"), "from counter import *; main(client)")
    assert lines(data) == [(3, False), (4, False)]


@pytest.mark.parametrize(
    ("stack", "other", "shown"),
    [
        ("vendor/lock job artisan", "vendor/lock mail artisan", "job"),
        ("vendor/illuminate/database/x vendor/pop job", "vendor/mark job", "vendor/pop job"),
        ("helper read main", "helper write main", "helper read"),
        ("libs/db/query model controller", "libs/db/query other controller", "model"),
        (
            "query all find limit main",
            "query save main, query all list main, query all find main",
            "query find limit",
        ),
        ("wp-includes/class-wpdb.php wp-includes/post job", "", "wp-includes/post job"),
    ],
)
def test_frame_selection(stack, other, shown):
    def frames(files):
        return tuple(Frame(f"/app/{file}", 1) for file in files.split())

    others = [frames(files) for files in other.split(",")]
    assert select_frames(frames(stack), others, others) == list(frames(shown))
