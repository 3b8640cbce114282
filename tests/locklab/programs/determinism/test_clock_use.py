"""Verdicts for programs on the real clock, and start times for those in virtual time."""

import pytest

from locklab import explore, process, replay
from locklab.engine.model.verdict import Reason
from locklab.programs.determinism.clock_use import find_clock_call
from locklab.stores import mariadb, postgres

pytestmark = [pytest.mark.slow, pytest.mark.needs("php")]

CONNECT = "$r = new Redis(); $r->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));"
LOCK = "$r->set('lock', 1, ['nx', 'ex' => 10])"


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        (f"if ({LOCK}) $r->incr('n');", None),
        (f"$t = hrtime()[0]; {LOCK}; if (hrtime()[0] > $t + 999) exit;", Reason.REAL_CLOCK),
        ("$r->setnx('lock', $_SERVER['REQUEST_TIME'] + 10);", Reason.REAL_CLOCK),
    ],
)
def test_the_real_clock_matters_only_if_the_program_uses_it(tmp_path, code, reason):
    (tmp_path / "lock.php").write_text(f"<?php {CONNECT} {code}")
    (tmp_path / "job.php").write_text("<?php require __DIR__ . '/lock' . '.php';")
    worker = process(["php", str(tmp_path / "job.php")], real_time=True)
    result = explore(worker, check=lambda lab: None)
    assert (result.cause and result.cause.reason) == reason


def test_a_program_keeps_its_own_prepended_file(tmp_path):
    (tmp_path / "connect.php").write_text(f"<?php {CONNECT}")
    (tmp_path / "own.ini").write_text(f'auto_prepend_file="{tmp_path}/connect.php"')
    (tmp_path / "job.php").write_text("<?php $r->incr('n');")
    command = ["php", str(tmp_path / "job.php")]
    worker = process(command, real_time=True, PHP_INI_SCAN_DIR=f":{tmp_path}")
    assert replay(worker, "A", workers="A").steps[0].command == "INCR n"


@pytest.mark.parametrize(
    ("source", "name", "found"),
    [
        ("from app import lock", "app/lock.py", True),
        ("require('./lock')", "lock.js", True),
        ("define('LARAVEL_START', microtime(true));", "unused.php", False),
        ("require 'vendor/acme/lock/Key.php';", "vendor/acme/lock/Key.php", True),
        ("require 'vendor/acme/clock/Now.php';", "vendor/acme/clock/Now.php", False),
    ],
)
def test_local_modules_and_lock_libraries_are_examined(tmp_path, source, name, found):
    module = tmp_path / name
    module.parent.mkdir(parents=True, exist_ok=True)
    module.write_text("time()")
    job = tmp_path / f"job{module.suffix}"
    job.write_text(source)
    assert bool(find_clock_call([str(job)])) == found


@pytest.mark.parametrize(
    "database",
    [
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
        pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
    ],
)
def test_seed_rows_that_call_now_use_the_chosen_start(database):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE t (id INT PRIMARY KEY, created_at TIMESTAMP)",
            "INSERT INTO t VALUES (1, '2030-03-17 17:46:40'), (2, NOW())",
        )

    worker = process(["php", "-r", f"{CONNECT} $r->incr('n');"])
    trace = replay(worker, "A", workers="A", setup=setup)
    assert trace.start["db.t 2"].text == "2030-03-17 17:46:41"


def test_a_real_timestamp_is_not_a_deadline_in_virtual_time():
    worker = process(["php", "-r", f"{CONNECT} $r->setnx('lock', time() + 10);"], real_time=True)
    result = explore(worker, check=lambda lab: None)
    assert (result.cause.reason, result.schedules) == (Reason.REAL_CLOCK, 2)


def test_runs_that_differ_because_real_time_has_passed_are_undecided():
    code = "$r->set('at', microtime(true)); $r->incr('n'); $r->set('n', getmypid() % 9973 + 0.5);"
    worker = process(["php", "-r", CONNECT + code], real_time=True)
    assert explore(worker, check=lambda lab: None, pauses=0).cause.reason is Reason.REAL_CLOCK


@pytest.mark.parametrize(
    ("database", "driver"),
    [
        pytest.param(mariadb, "mysql", marks=pytest.mark.needs("mariadb")),
        pytest.param(postgres, "pgsql", marks=pytest.mark.needs("postgresql")),
    ],
)
def test_a_deadline_on_the_database_clock_is_not_skipped_silently(database, driver):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE auction (id INT PRIMARY KEY, bids INT, views INT, closed_at TIMESTAMP)",
            "INSERT INTO auction VALUES (1, 0, 0, '2030-03-17 17:46:40')",
        )

    code = f"""
        [$host, $port, $name] = array_map('getenv', ['DB_HOST', 'DB_PORT', 'DB_DATABASE']);
        $db = new PDO("{driver}:host=$host;port=$port;dbname=$name", getenv('DB_USERNAME'));
        $db->exec('UPDATE auction SET views = views + 1');
        foreach ($db->query('SELECT bids FROM auction WHERE closed_at > NOW()') as [$bids])
            $db->exec('UPDATE auction SET bids = ' . ($bids + 1));
    """
    worker = process(["php", "-r", code], database="db")
    result = explore(worker, check=lambda lab: None, setup=setup, pauses=0)
    assert result.cause.reason is Reason.START_TOO_LATE


@pytest.mark.parametrize(
    ("source", "found"),
    [("$due->isPast()", True), ("new Carbon\\Carbon()", True), ("$due->format('Y')", False)],
)
def test_carbon_reads_the_clock_without_naming_it(tmp_path, source, found):
    (tmp_path / "job.php").write_text(f"<?php {source};")
    assert bool(find_clock_call([str(tmp_path / "job.php")])) == found
