"""With LABKIT_MYSQL_URL, nothing outside the scratch databases changes, whatever the account."""

import contextlib
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pymysql
import pytest

from locklab import LabkitError, NotModelled, process, replay
from locklab.command.database import declare
from locklab.stores import mariadb
from locklab.stores.mysql import installation, launcher, tables
from locklab.stores.mysql import server as servers
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.dump import dump_database
from locklab.stores.server_process import reap_server, spawn_server, unprivileged_user
from tests.locklab.servers.test_launcher import wait_until
from tests.locklab.stores.test_recovery import check_recovery
from tests.locklab.stores.user_server import (
    TABLES,
    TIMED_TABLES,
    check_clock_agrees_with_python,
    exit_handlers,
    lock_and_subtract,
    outcome,
    run_process,
    search,
    withdraw,
)

pytestmark = [
    pytest.mark.server,
    pytest.mark.slow,
    pytest.mark.needs("mariadb"),
    pytest.mark.mariadb_only,
]

MINIMAL = ("GRANT ALL ON `labkit\\_%`.* TO me@localhost", "GRANT PROCESS ON *.* TO me@localhost")
SUPERUSER = ("GRANT ALL ON *.* TO me@localhost WITH GRANT OPTION",)
NEEDS_TRIGGER = (
    "INSERT INTO account SELECT 2, 0 WHERE NOT EXISTS (SELECT 1 FROM account WHERE id = 2)"
)
each_account = pytest.mark.parametrize("grants", [MINIMAL, SUPERUSER], ids=["minimal", "superuser"])


@pytest.fixture(scope="module")
def server():
    """A server with accounts and a binary log."""
    program = installation.find("MariaDB")
    with tempfile.TemporaryDirectory(dir=launcher.parent_directory(program)) as name:
        folder = Path(name)
        user = unprivileged_user(folder)
        options = [
            "--no-defaults",
            f"--datadir={folder}/data",
            f"--tmpdir={folder}",
            "--innodb-log-file-size=4M",
        ]
        install = ["--skip-test-db", "--auth-root-authentication-method=normal"]
        subprocess.run(["mariadb-install-db", *options, *install], check=True, cwd=folder, **user)
        options += [f"--socket={folder}/s", "--skip-networking", "--log-bin=bin"]
        daemon = spawn_server([program.path, *options], folder, **user)
        try:
            server = servers.parse_server_url(
                f"mysql://root@localhost/?unix_socket={folder}/s", "test"
            )
            servers._wait_for(server)
            yield server
        finally:
            daemon.kill()
            reap_server(daemon)


@pytest.fixture
def admin(server):
    with contextlib.closing(Backend(server, raw=True)) as session:
        session.run_sql("""
            CREATE USER me@localhost IDENTIFIED BY 'a:b'; CREATE ROLE writer; CREATE DATABASE shop;
            CREATE TABLE shop.item (id INT PRIMARY KEY); INSERT INTO shop.item VALUES (1), (2), (3);
            GRANT DELETE ON shop.* TO writer; SET GLOBAL log_bin_trust_function_creators = 0
        """)
        yield session.run_sql
        session.run_sql("DROP USER me@localhost; DROP ROLE writer; DROP DATABASE shop")


def snapshot(admin):
    return admin("""
        SHOW DATABASES; SELECT user, authentication_string FROM mysql.user
        WHERE user <> 'PUBLIC' ORDER BY 1, 2;
        SHOW TABLES FROM shop; SELECT * FROM shop.item; SELECT @@max_connections;
        SELECT user FROM mysql.db WHERE user LIKE 'labkit%'
    """)


@pytest.fixture
def log_in(server, admin, monkeypatch):
    """Use an account with the given grants, and check afterwards that the server is unchanged."""

    def use(*grants):
        for sql in grants:
            admin(sql)
        monkeypatch.setenv(servers.URL, server.url.replace("root@", "me:a%3Ab@"))

    monkeypatch.setattr(servers, "_running", {})
    # Loading CA certificates for each connection would take most of the time.
    connect = pymysql.connect
    monkeypatch.setattr(pymysql, "connect", lambda **options: connect(**options, ssl_disabled=True))
    before = snapshot(admin)
    with exit_handlers(monkeypatch, tables):
        yield use
    assert snapshot(admin) == before


@pytest.fixture
def behind_utc(admin):
    admin("SET GLOBAL time_zone = '-05:00'")
    yield
    admin("SET GLOBAL time_zone = DEFAULT")


def test_the_clock_agrees_with_python_in_any_time_zone(log_in, behind_utc, monkeypatch):
    log_in(*MINIMAL)
    check_clock_agrees_with_python(mariadb, monkeypatch)


@pytest.mark.needs("php")
def test_a_program_keeps_the_servers_time_zone(log_in, behind_utc, tmp_path):
    log_in(*MINIMAL)
    (tmp_path / "now.php").write_text("""<?php
        $db = new PDO('mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT')
            . ';dbname=' . getenv('DB_DATABASE'), getenv('DB_USERNAME'), getenv('DB_PASSWORD'));
        $db->exec('INSERT INTO log (id) VALUES (3)');
    """)
    program, seen = process(["php", str(tmp_path / "now.php")], database="db"), []
    options = {
        "setup": lambda lab: setattr(lab.shared, "db", mariadb(*TIMED_TABLES)),
        "check": lambda lab: seen.extend(
            lab.shared.db.execute("SELECT id, at FROM log WHERE at = NOW()")
        ),
        "start": "2026-01-01 00:00:00",
    }
    replay({"A": program}, "A", **options)
    assert set(seen) == {(1, "2025-12-31 19:00:00"), (3, "2025-12-31 19:00:00")}
    with pytest.raises(NotModelled, match="time zone is -05:00"):
        replay(
            {"A": program, "B": lambda me: me.shared.db.execute("SELECT NOW()")}, "A B", **options
        )


@each_account
@pytest.mark.parametrize(
    "sql",
    [
        "DROP TABLE IF EXISTS `shop`.`item`",
        "USE shop",
        "DO 0; /*!40000 DROP DATABASE shop */",
        "RENAME TABLE shop.item TO item",
        "CREATE VIEW v AS SELECT * FROM shop.item",
        "SET foreign_key_checks = 0; "
        "CREATE TABLE c (i INT, FOREIGN KEY (i) REFERENCES shop.item (id))",
        "CREATE DATABASE other",
        "CREATE USER other",
        "SET GLOBAL max_connections = 77",
        "SET PASSWORD = 'changed'",
        "/*!50000 SET @a = 1, PASSWORD = PASSWORD('changed') */",
        "PREPARE s FROM 'DELETE FROM shop.item'; EXECUTE s",
    ],
)
def test_a_schema_cannot_reach_outside(log_in, grants, sql):
    log_in(*grants)
    with pytest.raises(LabkitError, match="statement 3.*(scratch database|(database|the) account)"):
        mariadb(*TABLES, sql).store()


@each_account
def test_a_python_worker_cannot_reach_outside(log_in, grants):
    log_in(*grants)
    for sql in ("DELETE FROM shop.item WHERE id = 1", "DROP DATABASE shop"):
        assert "denied" in outcome(mariadb(*TABLES), sql)
    assert "not allowed" in outcome(mariadb(*TABLES), "ALTER USER USER() IDENTIFIED BY 'changed'")


@each_account
def test_an_external_program_cannot_reach_outside(log_in, grants, tmp_path):
    log_in(*grants)
    code = f"""if True:
        import os, pathlib, pymysql
        db = pymysql.connect(host=os.environ["DB_HOST"], port=int(os.environ["DB_PORT"]),
                             user="root", autocommit=True, ssl_disabled=True)
        try:
            db.query("DELETE FROM shop.item WHERE id = 1")
        except pymysql.Error as error:
            pathlib.Path({str(tmp_path)!r}, "error").write_text(str(error))
    """
    program = process([sys.executable, "-c", code], database="db", ignore_files=[str(tmp_path)])
    search(mariadb(*TABLES), program, workers="A")
    assert "DELETE command denied" in (tmp_path / "error").read_text()


@each_account
def test_dumped_views_and_password_columns_load(log_in, grants):
    log_in(*grants)
    resource = mariadb(
        "CREATE TABLE users (id INT PRIMARY KEY, password TEXT)",
        "UPDATE users SET id = 1, password = 'x'",
        "/*!50001 CREATE ALGORITHM=UNDEFINED */\n"
        "/*!50013 DEFINER=`root`@`localhost` SQL SECURITY DEFINER */\n"
        "/*!50001 VIEW v AS SELECT id FROM users */",
    )
    assert "denied" not in outcome(resource, "SELECT * FROM v")


@pytest.mark.parametrize(
    "grant", ["ALL ON shop.*", "UPDATE (id) ON shop.item", "ALL ON *.*", "FILE ON *.*", "writer"]
)
def test_an_application_account_is_rejected_with_a_fix_that_works(
    log_in, admin, server, monkeypatch, grant
):
    log_in(*MINIMAL, f"GRANT {grant} TO me@localhost")
    with pytest.raises(LabkitError, match="could change data outside") as caught:
        mariadb("DELETE FROM shop.item").store()
    admin(str(caught.value).partition("\n")[2])
    monkeypatch.setenv(servers.URL, server.url.replace("root@", "locklab:choose%20a%20password@"))
    with exit_handlers(monkeypatch, tables):
        assert search(mariadb(*TABLES), withdraw).violating
    admin("DROP USER locklab@localhost")


@each_account
@pytest.mark.parametrize(
    "opening",
    [
        "GRANT DELETE ON shop.* TO PUBLIC",
        "INSERT INTO mysql.db (Host, Db, Delete_priv) VALUES ('%', 'shop', 'Y'); FLUSH PRIVILEGES",
    ],
)
def test_privileges_that_every_account_has_are_detected(log_in, admin, grants, opening):
    log_in(*grants, opening)
    with pytest.raises(LabkitError, match="every account on this server") as caught:
        mariadb("DELETE FROM shop.item").store()
    admin(str(caught.value).partition("\n")[2])
    assert search(mariadb(*TABLES), withdraw).violating


@pytest.mark.parametrize("grant", MINIMAL)
def test_a_missing_privilege_is_reported(log_in, grant):
    log_in(grant)
    with pytest.raises(LabkitError, match="GRANT ALL ON .* GRANT PROCESS ON"):
        mariadb(*TABLES).store()


@each_account
def test_with_a_binary_log_only_the_minimal_account_needs_a_setting(log_in, admin, grants):
    log_in(*grants)
    if grants == MINIMAL:
        setting = "SET GLOBAL log_bin_trust_function_creators = 1"
        assert setting in outcome(mariadb(*TABLES), NEEDS_TRIGGER)
        admin(setting)
    assert outcome(mariadb(*TABLES), NEEDS_TRIGGER) == "holds within bounds"


@each_account
def test_the_next_run_removes_what_a_killed_one_left_but_nothing_in_use(log_in, admin, grants):
    log_in(*grants)
    mariadb(*TABLES).store()
    before = snapshot(admin)
    run_process("mariadb", killed=True)
    ((left,),) = set(snapshot(admin)[0]) - set(before[0])
    wait_until(lambda: int(admin(f"SELECT IS_FREE_LOCK('{left}')")[0][0][0]))
    run_process("mariadb", killed=False)
    assert snapshot(admin) == before


def test_copying_a_database_only_reads_it(server, admin):
    admin("ALTER TABLE shop.item ADD `a``b` INT DEFAULT (3 + 4)")
    admin("TRUNCATE mysql.general_log; SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1")
    statements = dump_database(server.url.replace("/?", "/shop?"), None)
    log = admin("""
        SET GLOBAL general_log = 0; SELECT CAST(argument AS CHAR) FROM mysql.general_log
        WHERE command_type = 'Query' AND thread_id <> CONNECTION_ID()
    """)[1]
    assert "(`id`, `a``b`) VALUES ('1', '7')" in statements[-1]
    queries = "".join(f"{sql}\n" for (sql,) in log)
    assert re.fullmatch(r"(SET .*\n)+START .* READ ONLY\n((SHOW|SELECT) .*\n)+", queries)


def test_read_only_account_copies_sequences_and_is_told_about_triggers(server, admin, capsys):
    admin("""
        CREATE SEQUENCE shop.ids NOCACHE; DO SETVAL(shop.ids, 41);
        CREATE TABLE shop.shop (id INT PRIMARY KEY DEFAULT NEXTVAL(shop.ids));
        GRANT SELECT ON shop.* TO me@localhost
    """)
    url = f"mysql://me:a%3Ab@localhost/shop?unix_socket={server.address['unix_socket']}"
    statements = dump_database(url, None)
    admin(capsys.readouterr().err.partition("administrator: ")[2].strip())
    assert dump_database(url, None) == statements and "TRIGGER" not in capsys.readouterr().err

    def setup(lab):
        lab.shared.db = mariadb(*statements, "INSERT INTO shop VALUES ()")

    def worker(me):
        return me.shared.db.execute("SELECT id FROM shop").value

    assert "A returned 42" in str(replay({"A": worker}, "A", setup=setup))


def test_stored_code_loads_but_never_runs(log_in):
    log_in(*MINIMAL)
    code = (
        "CREATE TRIGGER audit AFTER DELETE ON account FOR EACH ROW DELETE FROM shop.item",
        "CREATE FUNCTION one() RETURNS INT RETURN 1",
        "CREATE VIEW v AS SELECT one()",
    )
    assert search(mariadb(*TABLES, *code), withdraw).violating == 4
    assert "the trigger audit" in outcome(mariadb(*TABLES, *code), "DELETE FROM account")
    with pytest.raises(LabkitError, match="the trigger audit, but .* private server"):
        mariadb(*TABLES, *code, "DELETE FROM account").store()


@pytest.mark.parametrize(("dialect", "switch"), [(None, "on"), ("mysql", "off")])
def test_only_the_command_keeps_the_servers_isolation(log_in, admin, dialect, switch):
    def settings(database):
        return str(search(database, withdraw).server_uses[-1][1])

    log_in(*MINIMAL)
    admin("SET GLOBAL innodb_snapshot_isolation = ON, tx_isolation = 'READ-COMMITTED'")
    try:
        inherited, fixed = settings(declare(dialect, *TABLES)), settings(mariadb(*TABLES))
    finally:
        admin("SET GLOBAL innodb_snapshot_isolation = DEFAULT, tx_isolation = DEFAULT")
    assert inherited == f"READ COMMITTED, innodb_snapshot_isolation {switch}"
    assert fixed == "REPEATABLE READ, innodb_snapshot_isolation off"


@each_account
def test_recovering_from_an_interrupt_leaves_other_sessions_alone(log_in, grants):
    log_in(*grants, "SET GLOBAL log_bin_trust_function_creators = 1")
    with contextlib.closing(Backend(servers.mariadb_server())) as bystander:
        check_recovery(mariadb, 3)
        assert bystander.run_sql("SELECT 1") == [((1,),)]


def test_several_workers_can_wait_for_one_row(log_in):
    log_in(*MINIMAL)
    assert search(mariadb(*TABLES), lock_and_subtract, "ABC").verdict == "holds within bounds"
