"""`locklab explore --setup`."""

import contextlib
import json
import sqlite3

import pytest

from locklab import replay
from locklab.programs.isolation import seccomp
from locklab.programs.setup_commands import SetupCommands
from locklab.stores import mariadb, postgres
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

pytestmark = pytest.mark.needs("php")
needs_seccomp = pytest.mark.skipif(bool(seccomp.unavailable()), reason="needs seccomp")

REDIS = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));"
DATABASE = """$db = new PDO(getenv('DB_CONNECTION') . ':host=127.0.0.1;port=' . getenv('DB_PORT')
    . ';dbname=' . getenv('DB_DATABASE'), 'root', '', [PDO::ATTR_EMULATE_PREPARES => false]);"""
MIGRATE = """
file_put_contents('runs.log', 'x', FILE_APPEND);
$db->exec('CREATE TABLE item (id SERIAL, made TIMESTAMP); ALTER TABLE item ADD stock INT');
$insert = $db->prepare('INSERT INTO item (made, stock) VALUES (NOW(), ?)');
$db->beginTransaction(); $insert->execute([5]); $db->rollBack();
$insert->execute([$r->get('stock')]);
$r->set('id', $db->lastInsertId());
"""
SELL = """
$where = "WHERE id = {$r->get('id')} AND made = '2026-01-01 00:00:00'";
if ($db->query("SELECT stock FROM item $where")->fetchColumn() > 0)
    $db->exec("UPDATE item SET stock = stock - 1 $where");
"""


@pytest.fixture
def explore(typed, tmp_path):  # noqa: F811
    def run(setup, worker, *options):
        (tmp_path / "setup.php").write_text(REDIS + setup)
        (tmp_path / "worker.php").write_text(REDIS + worker)
        words = ["explore", "php worker.php", "--setup", "php setup.php", "--json", "--first"]
        output, _ = typed([*words, *options])
        return json.loads(output.out)

    return run


@pytest.mark.parametrize(
    "dialect",
    [pytest.param(name, marks=pytest.mark.needs(name)) for name in ("mariadb", "postgresql")],
)
def test_setup_migrates_an_empty_database_once(explore, tmp_path, dialect):
    options = "--dialect", dialect, "--set", "stock=1"
    result = explore(DATABASE + MIGRATE, DATABASE + SELL, *options)
    assert result["verdict"] == "violated", result
    assert "--setup 'php setup.php'" in json.dumps(result)
    assert (tmp_path / "runs.log").read_text() == "x"


@pytest.mark.needs("mariadb", "postgresql")
@pytest.mark.parametrize("database", [mariadb, postgres])
def test_reloading_replays_the_statements_with_the_same_ids(tmp_path, monkeypatch, database):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "setup.php").write_text(REDIS + "$r->set('stock', 1);" + DATABASE + MIGRATE)
    commands = SetupCommands(
        ["php setup.php"],
        has_database=True,
        redis_version="redis 7",
        real_time=False,
        allow_connect=(),
        seed=0,
        http={},
    )

    def setup(lab):
        commands.apply(lab.execute)
        lab.shared.first = database(commands.migration)
        lab.shared.second = database(commands.migration)

    def worker(me):
        return me.shared.second.execute("SELECT id FROM item").value

    assert "A returned 2" in str(replay({"A": worker}, "A", setup=setup))
    assert (tmp_path / "runs.log").read_text() == "x"


@pytest.mark.needs("mariadb")
def test_trigger_created_by_the_setup_is_not_overlooked(explore):
    trigger = "CREATE TRIGGER refill BEFORE UPDATE ON item FOR EACH ROW BEGIN DO 1; END"
    setup = f"{DATABASE}{MIGRATE} $db->exec('{trigger}');"
    result = explore(setup, DATABASE + SELL, "--dialect", "mariadb", "--set", "stock=1")
    assert result["verdict"] == "undecided" and "refill" in json.dumps(result), result


def test_failed_setup_shows_its_output(explore):
    result = explore('echo "no such seeder", str_repeat("\nframe", 20); exit(4);', "")
    assert result["exit_code"] == 3
    assert "The setup command, php setup.php, has failed (exit code 4)" in result["error"]
    assert "no such seeder" in result["error"]


@pytest.mark.needs("virtual-time")
def test_work_that_the_setup_schedules_for_later_is_reported(explore):
    worker = "$r->incr('runs'); if ($r->get('due') < time()) $r->set('n', $r->get('n') + 1);"
    result = explore("$r->set('due', time() + 3600);", worker, "--pauses", "0")
    assert "not due" in result["warning"], result


@pytest.mark.needs("mariadb")
def test_malformed_batch_is_reported_as_an_error_of_the_setup(explore):
    result = explore(DATABASE + "$db->exec('DO 1; DO `a');", "", "--dialect", "mariadb")
    assert "php setup.php, cannot continue. Its SQL is malformed at line 1" in result["error"]


@needs_seccomp
def test_setup_changes_only_its_own_sqlite_databases(explore, tmp_path):
    file = tmp_path / "real"
    with contextlib.closing(sqlite3.connect(file)) as connection:
        connection.execute("CREATE TABLE item (id)")
    before = file.read_bytes()
    (tmp_path / "link").symlink_to(file)
    for change in "fopen('link', 'w')", "unlink('real')", "rename('own', 'real')":
        result = explore(f"copy('real', 'own'); @{change};", "")
        assert "real, which this check did not create" in result["error"]
        assert file.read_bytes() == before


@pytest.mark.needs("mariadb")
def test_collation_that_workers_would_not_get_is_rejected(explore):
    sql = "ALTER DATABASE COLLATE utf8mb4_bin; CREATE DATABASE shop COLLATE utf8mb4_bin"
    result = explore(f"{DATABASE} $db->exec('{sql}');", "", "--dialect", "mariadb")
    assert 'shop COLLATE utf8mb4_bin" would not set' in result["error"]


@pytest.mark.needs("postgresql")
def test_missing_extension_is_skipped_but_a_default_isolation_level_is_rejected(explore):
    setup = """$db->exec('BEGIN; CREATE EXTENSION "uuid-ossp";
        CREATE TABLE item (id UUID DEFAULT uuid_generate_v4()); COMMIT');
    $name = getenv('DB_DATABASE');
    $db->exec("ALTER DATABASE $name SET default_transaction_isolation = serializable");"""
    result = explore(DATABASE + setup, "", "--dialect", "postgresql")
    assert "sets default_transaction_isolation=serializable" in result["error"]
