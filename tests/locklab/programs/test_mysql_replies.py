"""What the checker concludes from the settings and replies of a PHP program on MariaDB."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.needs("php", "mariadb")


def report_on(folder, php, *options):
    (folder / "schema.sql").write_text(
        "CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0);"
    )
    (folder / "worker.php").write_text(f"""<?php
        $dsn = 'mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
        $db = new PDO("$dsn;dbname=" . getenv('DB_DATABASE'), 'root', '');
        {php}""")
    options += "--sql", "schema.sql", "--dialect", "mariadb", "--first"
    command = [sys.executable, "-m", "locklab", "explore", "php worker.php", *options]
    report = subprocess.run(command, cwd=folder, text=True, capture_output=True).stdout
    return " ".join(report.split())


def test_a_row_lock_without_autocommit_is_inside_a_transaction(tmp_path):
    php = """$db->exec('SET autocommit = 0');
        $n = $db->query('SELECT n FROM t WHERE id = 1 FOR UPDATE')->fetchColumn();
        $db->exec('COMMIT');
        $db->exec('UPDATE t SET n = ' . ($n + 1) . ' WHERE id = 1');
        $db->exec('COMMIT');"""
    report = report_on(tmp_path, php)
    assert "Lost update" in report and "outside a transaction" not in report


def test_an_ignored_update_of_no_rows_is_named(tmp_path):
    php = """$n = $db->query('SELECT n FROM t WHERE id = 1')->fetchColumn();
        $db->exec('UPDATE t SET n = ' . ($n + 1) . " WHERE id = 1 AND n = $n");
        echo "labkit: effect sold\\n";"""
    assert "Reason: ignored_failure" in report_on(tmp_path, php, "--check", "serializable")
