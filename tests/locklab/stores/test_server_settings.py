"""`locklab explore` checks with the settings of the user's server, and names them."""

import contextlib
import sys

import pytest
from psycopg.conninfo import make_conninfo

from locklab import explore, process, serializable_outcome
from locklab.command.database import declare
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.programs.proxies.database_env import database_environment
from locklab.stores import mariadb, postgres
from locklab.stores.mysql.server import mariadb_server
from locklab.stores.postgresql import server as postgresql_server
from locklab.stores.postgresql import tables as postgresql_tables
from locklab.stores.postgresql.backend import Backend
from tests.locklab.stores.user_server import TABLES, exit_handlers, withdraw

pytestmark = [pytest.mark.server, pytest.mark.slow, pytest.mark.mariadb_only]
on_mariadb, on_postgresql = pytest.mark.needs("mariadb"), pytest.mark.needs("postgresql")

READ = "SELECT balance FROM account WHERE id = 1"
ADD = "UPDATE account SET balance = balance + 1 WHERE id = 1"
PHP = """$db = new PDO(getenv('DB_CONNECTION') . ':host=127.0.0.1;port=' . getenv('DB_PORT')
    . ';dbname=' . getenv('DB_DATABASE'), 'root');
foreach (array_slice($argv, 1) as $sql) { $db->query($sql)->closeCursor(); }"""


@pytest.fixture
def current_mariadb():
    """Give the server the defaults of MariaDB 11.8, and yield a function that runs SQL on it."""
    with contextlib.closing(mariadb_server().connect()) as connection:
        connection.query("SET GLOBAL innodb_snapshot_isolation = ON")
        yield connection.query
        connection.query("SET GLOBAL innodb_snapshot_isolation = DEFAULT, tx_isolation = DEFAULT")


@pytest.fixture
def strict_postgresql(monkeypatch):
    server = postgresql_server.database_server()
    with contextlib.closing(Backend(server, "", "public")) as session:
        session.run_sql(
            "CREATE ROLE careful SUPERUSER LOGIN; "
            "ALTER ROLE careful SET default_transaction_isolation = 'repeatable read'"
        )
        monkeypatch.setenv(postgresql_server.URL, make_conninfo(server.url, user="careful"))
        monkeypatch.setattr(postgresql_server, "_running", {})
        with exit_handlers(monkeypatch, postgresql_tables):
            yield
        session.run_sql("DROP ROLE careful")


def report(database, worker):
    def setup(lab):
        lab.shared.db = database

    result = explore(worker, setup=setup, check=serializable_outcome, pauses=0)
    return " ".join(render_exploration(result).text(Style()).split())


def running(*statements):
    def worker(me):
        for sql in statements:
            me.shared.db.execute(sql)

    return worker


def php(*statements):
    return process(["php", "-r", PHP, *statements], database="db")


def withdraw_with_retry(me):
    for _ in range(2):
        with contextlib.suppress(me.shared.db.Error):
            me.shared.db.execute("BEGIN")
            withdraw(me)
            me.shared.db.execute("COMMIT")
            return
        me.shared.db.execute("ROLLBACK")


@on_mariadb
def test_only_a_user_of_mariadb_gets_its_snapshot_isolation(current_mariadb, monkeypatch):
    text = report(declare("mariadb", *TABLES), withdraw_with_retry)
    assert text.startswith("PASSED") and "(REPEATABLE READ, innodb_snapshot_isolation on)" in text
    assert "MySQL and MariaDB before 11.6.2" in text
    monkeypatch.setattr("locklab.stores.mysql.resource.server_for", lambda _: mariadb_server())
    for database in declare("mysql", *TABLES), declare(None, *TABLES), mariadb(*TABLES):
        assert "Lost update" in report(database, withdraw_with_retry)


@on_mariadb
def test_error_1020_has_a_name_and_a_fix_that_works(current_mariadb):
    database = declare("mariadb", *TABLES)
    text = report(database, running("BEGIN", READ, ADD, "COMMIT"))
    assert "Snapshot conflict: " in text and "FOR UPDATE" in text and "may differ" not in text
    text = report(database, running("BEGIN", f"{READ} FOR UPDATE", READ, ADD, "COMMIT"))
    assert text.startswith("PASSED") and "1020" not in text


@on_mariadb
def test_a_conflict_is_blamed_only_for_its_own_damage(current_mariadb):
    def swallow(me):
        with contextlib.suppress(me.shared.db.Error):
            running("BEGIN", READ, ADD, "COMMIT")(me)
        me.shared.db.execute("INSERT INTO account VALUES (?, 0)", ord(me.name))

    def count(me):
        seen = int(me.redis.get("n") or 0)
        withdraw_with_retry(me)
        me.redis.set("n", seen + 1)

    assert "Snapshot conflict" in report(declare("mariadb", *TABLES), swallow)
    assert "Lost update" in report(declare("mariadb", *TABLES), count)


@on_mariadb
def test_the_level_is_inherited_from_mariadb(current_mariadb):
    current_mariadb("SET GLOBAL tx_isolation = 'READ-COMMITTED'")
    text = report(declare("mariadb", *TABLES), withdraw_with_retry)
    assert "Lost update" in text and "(READ COMMITTED" in text
    assert "(REPEATABLE READ" in report(mariadb(*TABLES), running(ADD))


@on_mariadb
@pytest.mark.parametrize(
    ("level", "statements", "start"),
    [
        ("SERIALIZABLE", [ADD], "UNDECIDED"),
        ("SERIALIZABLE", ["BEGIN", ADD, "COMMIT"], "FAILED"),
        ("REPEATABLE-READ", [f"{READ} AND 0 < ({READ}) FOR UPDATE", ADD], "UNDECIDED"),
        ("REPEATABLE-READ", [f"{READ} FOR UPDATE", ADD], "PASSED"),
    ],
)
def test_a_conflict_within_one_statement_does_not_pass(current_mariadb, level, statements, start):
    current_mariadb(f"SET GLOBAL tx_isolation = '{level}'")
    text = report(declare("mariadb", *TABLES), running(*statements))
    assert text.startswith(start) and ("1020" in text) == (start != "PASSED")


@on_postgresql
@pytest.mark.needs("php")
def test_the_level_is_inherited_from_postgresql(strict_postgresql):
    database = declare("postgresql", *TABLES)
    text = report(database, withdraw_with_retry)
    assert text.startswith("PASSED") and "(REPEATABLE READ)" in text
    for worker in running(ADD), php(ADD), php("RESET default_transaction_isolation", ADD):
        assert "serialization failure" in report(database, worker)
    assert "Lost update" in report(postgres(*TABLES), withdraw_with_retry)


@pytest.mark.needs("php", "mariadb", "postgresql")
@pytest.mark.parametrize(
    ("dialect", "setting", "expected"),
    [
        ("mariadb", "SET time_zone = '+02:00'", "time zone +02:00)"),
        ("mariadb", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "(READ COMMITTED, "),
        ("mariadb", "SET innodb_snapshot_isolation = ON", "isolation on, "),
        ("postgresql", "SET NAMES 'utf8'", "(READ COMMITTED, time zone UTC)"),
        ("postgresql", "SET TIME ZONE 'Europe/Berlin'", "time zone Europe/Berlin)"),
    ],
)
def test_the_report_names_the_programs_own_settings(dialect, setting, expected):
    worker = php(setting, f"{ADD} AND NOW() IS NOT NULL")
    assert expected in report(declare(dialect, *TABLES), worker)


@on_postgresql
@pytest.mark.skipif(sys.platform == "win32", reason="keeps the C locale")
def test_postgresql_folds_letters_and_sorts_by_code_point(monkeypatch):
    monkeypatch.setattr(postgresql_server, "_CTYPES", ("missing", *postgresql_server._CTYPES))
    with exit_handlers(monkeypatch, postgresql_server):
        server = postgresql_server._start_private_server()
        with contextlib.closing(Backend(server, "", "public")) as session:
            assert session.run_sql("SELECT lower('Ä'), 'Z' < 'a', 'z' < 'Ä'") == [[("ä", "t", "t")]]


@pytest.mark.needs("php", "mariadb")
def test_a_stored_error_may_name_the_port_as_laravel_does():
    store = "$db->prepare('INSERT INTO note VALUES (?)')->execute([$error]);"
    code = f"{PHP} $error = 'Host: 127.0.0.1, Port: ' . getenv('DB_PORT'); {store}"
    worker = process(["php", "-r", f"{code} $db->query('SELECT * FROM note');"], database="db")
    assert report(declare("mariadb", "CREATE TABLE note (body TEXT)"), worker).startswith("PASSED")


def test_workers_get_postgres_db():
    assert database_environment("postgresql", "shop", 1)["POSTGRES_DB"] == "shop"
    assert "POSTGRES_DB" not in database_environment("mysql", "shop", 1)
