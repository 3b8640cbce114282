"""External programs on PostgreSQL. test_sql.py has the corresponding tests for MariaDB."""

import json
import os
import sys

import pytest

from locklab import process, replay
from locklab.programs import controller
from locklab.stores import postgres
from locklab.stores.postgresql.server import _find_installations, database_server
from tests.locklab.programs.proxies.test_sql import LOCKED, LOOK, READ_THEN_WRITE, TABLES
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

pytestmark = pytest.mark.needs("postgresql")
PDO = """<?php
$db = new PDO("pgsql:host=" . getenv("DB_HOST") . ";port=" . getenv("DB_PORT") . ";dbname="
    . getenv("DB_DATABASE"), getenv("DB_USERNAME"), getenv("DB_PASSWORD"));
"""
PSYCOPG = "import json, os, psycopg\ndb = psycopg.connect(os.environ['DATABASE_URL'])\n"


def bank(lab):
    lab.shared.db = postgres(*TABLES, "CREATE TABLE log (at timestamptz DEFAULT now(), n INT)")


@pytest.fixture
def explored(typed, php, tmp_path):  # noqa: F811
    """Return a function that runs `locklab explore` on PHP code."""
    (tmp_path / "schema.sql").write_text("; -- the tables\n".join(TABLES))

    def run(code, *more):
        php(code, PDO)
        source = [] if "--sql" in more else ["--sql", "schema.sql", "--dialect", "postgresql"]
        output, exit_code = typed(["explore", "php worker.php", *source, *more])
        return output.out + output.err, exit_code

    return run


def test_read_modify_write_loses_an_update_without_a_lock(explored):
    output, code = explored(READ_THEN_WRITE % "", "--trace")
    assert "violated in 4 of 6 schedules" in output and code == 1
    assert "UPDATE account SET balance = 70 WHERE id = 1" in output
    output, code = explored(f"""$db->exec("SET client_encoding TO 'UNICODE'"); {LOCKED}""")
    assert "no failing schedule among 24 " in output and code == 0


def replies(code, schedule):
    """What a program with psycopg says with "labkit: returned ..."."""
    code = f"{PSYCOPG}{code}\nprint('labkit: returned', json.dumps(said, default=str), flush=True)"
    worker = process([sys.executable, "-c", code], database="db")
    found = replay(worker, schedule, workers="A", setup=bank).pending["A"]
    return json.loads(found.value)


@pytest.mark.parametrize("binary", [False, True])
def test_values_round_trip_in_binary_and_text_format(binary):
    code = f"""
db.autocommit = True
cursor = db.cursor(binary={binary})
cursor.execute("SELECT %s + balance, %s, %s::text, %s::bytea, %s::date, NULL, %s FROM account",
               (2**40, 1.5, "it's é", b"\\0\\xff", "2026-02-03", True))
said = list(cursor.fetchone())
said[3] = said[3].hex()
cursor.execute("SELECT current_setting('TimeZone')")
said += cursor.fetchone()
try:
    cursor.execute("INSERT INTO account VALUES (1, 5)")
except psycopg.errors.UniqueViolation as error:
    said += [error.diag.constraint_name, error.sqlstate]
"""
    assert replies(code, "A A") == [
        2**40 + 100,
        1.5,
        "it's é",
        "00ff",
        "2026-02-03",
        None,
        True,
        "UTC",
        "account_pkey",
        "23505",
    ]


@pytest.mark.needs("virtual-time")
def test_the_database_clock_is_virtual_and_now_is_fixed_in_a_transaction():
    code = """
import time
db.execute("INSERT INTO log (n) VALUES (1)")
time.sleep(2)
said = db.execute("SELECT at, now(), statement_timestamp(), CURRENT_DATE FROM log").fetchone()
said += db.execute("SELECT statement_timestamp()").fetchone()  # without a table
"""
    began, later = "2026-01-01 00:00:00+00:00", "2026-01-01 00:00:02+00:00"
    assert replies(code, "A A t A A A") == [began, began, later, "2026-01-01", later]


@pytest.mark.parametrize(("move", "left"), [("A?", 70), ("A~", 100), ("A!", 100)])
def test_a_commit_without_a_reply_has_an_unknown_outcome(php, move, left):
    worker = php(LOCKED, PDO, database="db")
    trace = replay(
        worker,
        f"A A A {move}",
        workers="A",
        setup=bank,
        check=lambda lab: str(lab.shared.db.execute(LOOK).value),
    )
    assert trace.broken == str(left)


@pytest.mark.parametrize(
    ("code", "why"),
    [
        ('$db->exec("SELECT timeofday()");', "timeofday is nondeterministic"),
        ('$db->exec("SET idle_session_timeout = 5");', "idle_session_timeout is not modelled"),
        ('$db->pgsqlCopyFromArray("account", ["2\\t5"]);', "COPY is not modelled"),
    ],
)
def test_unmodelled_sql_is_undecided_with_a_reason(explored, code, why):
    output, exit_code = explored(code)
    assert "UNDECIDED" in output and why in output and exit_code == 2, output
    assert "the search gave up" not in output


def test_a_mysql_client_on_postgresql_is_diagnosed(explored, monkeypatch):
    monkeypatch.setattr(controller, "BLOCK_TIMEOUT_S", 0.5)
    output, code = explored('new PDO("mysql:host=127.0.0.1;port=" . getenv("DB_PORT"));')
    assert "is waiting for a MySQL handshake" in output and code == 2


def test_a_source_database_is_copied_and_left_unchanged(explored, monkeypatch):
    folder = next(
        iter(_find_installations().values())
    )  # with a pg_dump of the server's own version
    monkeypatch.setenv("PATH", f"{folder}{os.pathsep}{os.environ['PATH']}")
    connection = database_server().connect()
    ask = lambda sql: connection.exec_(sql.encode())  # noqa: E731
    for sql in ("DROP DATABASE IF EXISTS shop_test", "CREATE DATABASE shop_test"):
        ask(sql)
    host, port = connection.host.decode(), connection.port.decode()
    address = (
        f"postgresql://{connection.user.decode()}:geheim@localhost:{port}/shop_test?host={host}"
    )
    own = database_server().connect(dbname="shop_test")
    noted = "CREATE TABLE failed_jobs (id SERIAL, at TIMESTAMP(0) DEFAULT CURRENT_TIMESTAMP)"
    own.exec_("; ".join([*TABLES, noted]).encode())  # every Laravel application has this table
    output, code = explored(READ_THEN_WRITE % "", "--sql", address, "--trace")
    assert "violated in 4 of 6 schedules" in output and "geheim" not in output and code == 1
    assert own.exec_(b"SELECT balance FROM account").get_value(0, 0) == b"100"
    own.finish()
    ask("DROP DATABASE shop_test")
    connection.finish()


def test_settings_and_batches_follow_their_transaction():
    code = """
db.execute("SET application_name = kept"); db.commit()
db.execute("SET application_name = undone"); db.rollback()
db.autocommit = True
try:
    db.execute("UPDATE account SET balance = 0; SELECT 1 / balance FROM account")
except psycopg.errors.DivisionByZero:
    said = db.execute('''SELECT current_setting('application_name'), balance,
        clock_timestamp() = current_timestamp(0) FROM account WHERE id = 1''').fetchone()
"""
    assert replies(code, "A " * 11) == ["kept", 100, True]


@pytest.mark.parametrize(
    ("options", "setting", "steps"),
    [
        ("-c lock_timeout=2s", "SELECT 1", ""),
        ("", "SET statement_timeout = '2s'; SET TIME ZONE 'UTC'", ""),
        ("", "BEGIN; SET LOCAL lock_timeout = 2000", "A A"),
        ("", "BEGIN; SELECT set_config('lock_timeout', '2s', true)", "A A"),
    ],
)
def test_a_timeout_ends_the_wait_for_a_table_lock(options, setting, steps):
    code = f"""
db.execute("LOCK TABLE account")
other = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, options={options!r})
other.execute({setting!r})
try:
    other.execute("SELECT * FROM account WHERE id = %s", [1])
except psycopg.OperationalError as error:
    said = str(error)
db.commit()
"""
    assert "canceling statement due to" in replies(code, f"A A {steps} A t A")
