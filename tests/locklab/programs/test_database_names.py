"""A program may call the check's database by any name, but not by two."""

import sys

import pytest

from locklab.programs.database_names import DatabaseNames
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

CONNECT = {
    "mariadb": """import os, pymysql
def connect(name):
    port = int(os.environ["DB_PORT"])
    return pymysql.connect(host="127.0.0.1", port=port, user="a", password="b", database=name,
                           autocommit=True).cursor()
""",
    "postgresql": """import psycopg
def connect(name): return psycopg.connect(dbname=name, autocommit=True).cursor()
""",
}
ADD = 'execute("UPDATE stock SET n = n + 1")'
LOSE_UPDATE = """db = connect("ledger")
db.execute("SELECT n FROM stock")
db.execute(f"UPDATE stock SET n = {db.fetchone()[0] + 1}")"""
DIALECTS = [pytest.param(name, marks=pytest.mark.needs(name)) for name in CONNECT]
BOTH = 'UNDECIDED: The program uses two databases, "ledger" and "shop"'


@pytest.fixture
def report(typed, tmp_path):  # noqa: F811
    (tmp_path / "schema.sql").write_text(
        "CREATE TABLE stock (id INT PRIMARY KEY, n INT); INSERT INTO stock VALUES (1, 0);"
    )

    def run(dialect, code):
        (tmp_path / "worker.py").write_text(CONNECT[dialect] + code)
        options = ["--sql", "schema.sql", "--dialect", dialect, "--pauses", "0"]
        output, _ = typed(["explore", f"{sys.executable} worker.py", *options])
        return output.out + output.err

    return run


@pytest.mark.slow
@pytest.mark.parametrize("dialect", DIALECTS)
def test_a_second_database_is_undecided(dialect, report):
    assert BOTH in report(dialect, f'connect("shop").{ADD}; connect("ledger").{ADD}')


@pytest.mark.slow
@pytest.mark.parametrize("dialect", DIALECTS)
def test_an_own_name_and_a_look_at_the_catalog_are_one_database(dialect, report):
    system, query = {
        "mariadb": ("mysql", "SELECT 1 FROM information_schema.schemata"),
        "postgresql": ("postgres", "SELECT now() FROM pg_database"),
    }[dialect]
    code = f'connect("{system}").execute("{query}"); connect("shop").{ADD}'
    assert "PASSED" in report(dialect, code)


@pytest.mark.needs("mariadb")
def test_a_violation_in_tables_that_only_seem_shared_is_not_reported(report):
    assert BOTH in report(
        "mariadb", f'connect("shop").execute("SELECT n FROM stock")\n{LOSE_UPDATE}'
    )


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("switch", ['execute("USE `ledger`;")', 'connection.select_db("ledger")'])
def test_a_connection_can_change_its_database(switch, report):
    assert BOTH in report("mariadb", f'db = connect("shop"); db.{ADD}; db.{switch}; db.{ADD}')


def test_a_worker_that_serves_two_searches_has_one_database():
    """A process that is started ahead of the second search still has the first one's name."""
    names = DatabaseNames(["worker"], {}, run=lambda _: [])
    for database in "labkit_1", "labkit_2":
        names.environment("mysql", database)
        names.used.add(database)
    assert names.doubt() is None
    names.used.add("labkit_2_ledger")
    assert names.doubt().details["second"] == "$DB_DATABASE_ledger"
