"""Classification and rewriting of single statements."""

import subprocess
import sys

import pytest

from locklab.sql import MYSQL, POSTGRESQL, SQLITE, outline, parse
from locklab.sql.access import Assignment, Comparison, Parameter, Wait
from locklab.sql.script import split


@pytest.mark.parametrize(
    ("sql", "equivalent"),
    [
        ("UPDATE LOW_PRIORITY t SET a = 1", "UPDATE t SET a = 1"),
        ("UPDATE LOW_PRIORITY IGNORE t SET a = 1", "UPDATE t SET a = 1"),
        ("DELETE QUICK IGNORE FROM t WHERE a = 1", "DELETE FROM t WHERE a = 1"),
        ("DELETE FROM t LIMIT 1 RETURNING a", "DELETE FROM t LIMIT 1"),
        ("REPLACE DELAYED t SET a = 1", "INSERT INTO t (a) VALUES (1)"),
        ("DO (SELECT a FROM t FOR UPDATE)", "SELECT (SELECT a FROM t FOR UPDATE)"),
        ("SELECT a FROM t /*!50000 FOR UPDATE */", "SELECT a FROM t FOR UPDATE"),
        ("SELECT a FROM t FOR UPDATE WAIT 0", "SELECT a FROM t FOR UPDATE NOWAIT"),
        ("SELECT */* it's */ FROM t LOCK IN SHARE MODE", "SELECT * FROM t FOR SHARE"),
        ("DELETE t.* FROM t, u", "DELETE t FROM t, u"),
        ("SELECT NOW() + INTERVAL ? * 1000 MICROSECOND FROM t", "SELECT a FROM t"),
        ("SELECT 1--1 FROM t", "SELECT 2 FROM t"),
        ("SELECT charset, t.values FROM t", "SELECT a FROM t"),
        ("START TRANSACTION WITH CONSISTENT SNAPSHOT", "BEGIN"),
        ("RELEASE SAVEPOINT a", "SAVEPOINT a"),
    ],
)
def test_mysql_forms_that_sqlglot_rejects_or_misreads_are_parsed(sql, equivalent):
    access = parse(sql, MYSQL).access
    assert access.problem is None
    assert access == parse(equivalent, MYSQL).access


def test_access_of_a_queue_claim():
    access = parse(
        "UPDATE public.job SET tries = tries + ? WHERE id = "
        "(SELECT id FROM queue q WHERE owner IS NOT NULL AND kind = ? FOR UPDATE OF q SKIP LOCKED)",
        POSTGRESQL,
    ).access
    assert (access.tables_written, access.tables_read) == ({"job"}, {"queue"})
    assert access.assignments == (Assignment("tries", Parameter(0), 1),)
    (lock,) = access.locks
    assert lock.wait is Wait.SKIP_LOCKED and not access.locks_result
    assert lock.conditions == (
        Comparison("owner", "is not", None),
        Comparison("kind", "=", Parameter(1)),
    )


@pytest.mark.parametrize(
    "condition",
    [
        "id = 1 || a",
        "a XOR b AND id = 1",
        "id = (a)",
        "id = 1 + a",
        "id = ANY (SELECT 1)",
        "NOT id = 1",
        "id = 1 IS FALSE",
    ],
)
def test_conditions_that_do_not_fix_a_key(condition):
    assert not parse(f"DELETE FROM t WHERE {condition}", MYSQL).access.fixed_columns


@pytest.mark.parametrize(
    "sql",
    [
        "CALL p()",
        "SELECT 'a",
        "SELECT 1; DELETE FROM t",
        "UPDATE t SET SET (",
        "SELECT a FROM t /*!80000 FOR UPDATE */",
        "EXPLAIN ANALYZE DELETE FROM t",
        "BEGIN NOT ATOMIC DELETE FROM t; END",
    ],
)
def test_unknown_statements_report_a_problem_without_logging(sql, caplog):
    assert parse(sql, MYSQL).access.problem
    assert not caplog.records


@pytest.mark.parametrize(
    ("dialect", "text"),
    [
        (MYSQL, r"'\'?;' `?;` " + '"\\"?;" # ?;\n'),
        (MYSQL._replace(backslash_escapes=False), r"'\' '?;'"),
        (POSTGRESQL, r"'\' E'\'?;' $a$ $$?; $a$ /* /* */ ?; */"),
        (SQLITE, "[?;] --?;\n"),
    ],
)
def test_quoted_text_has_no_placeholders_or_separators(dialect, text):
    assert parse(f"SELECT {text}, ?", dialect).fill(["1"]) == f"SELECT {text}, 1"
    assert list(split(f"SELECT {text}; COMMIT", dialect))[1:] == ["COMMIT"]


def test_outline_skips_constant_rows_but_not_function_calls():
    rows = r"(-1, 'it\'s', NULL), " * 1000
    statement = outline(f"INSERT INTO t VALUES {rows}(RAND(), '', 1)", MYSQL)
    assert len(statement.tokens) < 30
    assert "rand" in statement.functions


@pytest.mark.slow
def test_reading_a_schema_does_not_import_sqlglot():
    code = (
        "import sys; from locklab import explore;"
        "from locklab.stores.sql_script import extract_statements;"
        "extract_statements('INSERT INTO t VALUES (1)', 'a.sql');"
        "sys.exit('sqlglot' in sys.modules)"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
