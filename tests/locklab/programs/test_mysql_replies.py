"""What the checker concludes from the settings and replies of a PHP program on MariaDB."""

from pathlib import Path

import pytest

from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

pytestmark = pytest.mark.needs("php", "mariadb")


@pytest.fixture
def report_on(typed):  # noqa: F811
    Path("schema.sql").write_text(
        "CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0);"
    )

    def run(php, *options):
        Path("worker.php").write_text(f"""<?php
            $dsn = 'mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
            $db = new PDO("$dsn;dbname=" . getenv('DB_DATABASE'), 'root', '');
            {php}""")
        options += "--sql", "schema.sql", "--dialect", "mariadb", "--first"
        output, _ = typed(["explore", "php worker.php", *options])
        return " ".join(output.out.split())

    return run


def test_a_row_lock_without_autocommit_is_inside_a_transaction(report_on):
    php = """$db->exec('SET autocommit = 0');
        $n = $db->query('SELECT n FROM t WHERE id = 1 FOR UPDATE')->fetchColumn();
        $db->exec('COMMIT');
        $db->exec('UPDATE t SET n = ' . ($n + 1) . ' WHERE id = 1');
        $db->exec('COMMIT');"""
    report = report_on(php)
    assert "Lost update" in report and "outside a transaction" not in report


def test_an_ignored_update_of_no_rows_is_named(report_on):
    php = """$n = $db->query('SELECT n FROM t WHERE id = 1')->fetchColumn();
        $db->exec('UPDATE t SET n = ' . ($n + 1) . " WHERE id = 1 AND n = $n");
        echo "labkit: effect sold\\n";"""
    assert "Reason: ignored_failure" in report_on(php, "--check", "serializable")
