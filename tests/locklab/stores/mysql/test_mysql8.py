"""MySQL 8: choosing and starting the server, lock waits, and what it describes differently."""

import contextlib
import itertools
import re

import pytest

from locklab import LabkitError, explore, replay
from locklab.stores import mariadb, mysql
from locklab.stores.mysql import installation, launcher, tables
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.dump import dump_database, source_dialect
from locklab.stores.mysql.resource import mariadb_or_mysql
from locklab.stores.mysql.server import URL, mysql_server, start_private_server
from tests.locklab.stores.user_server import exit_handlers

pytestmark = [pytest.mark.server, pytest.mark.needs("mysql", "mariadb")]

TABLES = ("CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 0), (5, 0)")
SHARE, WRITE = "SELECT n FROM t WHERE id = 1 FOR SHARE", "UPDATE t SET n = n + 1 WHERE id = 1"
FUNCTIONAL = "CREATE TABLE u (id INT, mail VARCHAR(80), UNIQUE KEY k ((lower(mail))))"


def using(database):
    return lambda lab: setattr(lab.shared, "db", database)


def transaction(sql):
    return lambda me: [me.shared.db.execute(text).rows for text in ("BEGIN", sql, "COMMIT")]


def report(database, sql=WRITE):
    return str(
        explore(transaction(sql), setup=using(database), check=lambda lab: None, workers="A")
    )


def trace_of_waits(held, requested, product=mysql):
    workers = {"A": transaction(held), "B": transaction(requested), "C": transaction(requested)}
    return str(replay(workers, "C B A A C B", setup=using(product(*TABLES)), partial=True))


def install_only(monkeypatch, product):
    monkeypatch.setattr(installation, "find", {product: installation.find(product)}.get)


def test_the_server_is_private_and_does_not_run_as_root():
    server = mysql_server()
    with contextlib.closing(Backend(server, raw=True)) as session:
        assert session.run_sql("SELECT @@skip_networking, @@secure_file_priv")[0] == (
            ("1", "NULL"),
        )
    assert server.log.parent.stat().st_mode & 0o077 == 0
    assert (server.log.parent / "pid").stat().st_uid != 0


@pytest.mark.parametrize(
    ("version", "is_used"),
    [("8.0.36-0ubuntu1", True), ("5.7.44", False), ("11.4.2-MariaDB", False)],
)
def test_mysqld_on_path_is_used_if_it_is_mysql_8(tmp_path, monkeypatch, version, is_used):
    program = tmp_path / "mysqld"
    program.write_text(f"#!/bin/sh\necho 'mysqld  Ver {version} for Linux'\n")
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert (installation.find("MySQL").path == str(program)) == is_used


def test_an_incomplete_or_shared_template_is_not_used(tmp_path):
    template = tmp_path / "template"
    (template / "data").mkdir(parents=True)
    (template / "data/ibdata1").write_text("pages")
    (template / "manifest").write_text(launcher._manifest(template / "data"))
    template.chmod(0o777)
    assert not launcher._copy_template(template, tmp_path / "shared")
    template.chmod(0o700)
    assert launcher._copy_template(template, tmp_path / "intact")
    (template / "data/ibdata1").write_text("")
    assert not launcher._copy_template(template, tmp_path / "truncated")
    assert [path.name for path in tmp_path.iterdir()] == ["intact"]


@pytest.mark.parametrize(
    ("held", "requested", "lock"),
    [
        (SHARE, WRITE, "t 1"),
        (WRITE, SHARE, "t 1"),
        ("INSERT INTO t VALUES (3, 0)", "DELETE FROM t WHERE id = 3", "t 3"),
        ("DELETE FROM t WHERE id = 3", "INSERT INTO t VALUES (4, 0)", "the gap before t 5"),
        ("DELETE FROM t WHERE id = 8", "INSERT INTO t VALUES (9, 0)", "the end of t"),
    ],
)
def test_a_wait_names_the_lock_and_its_holder(held, requested, lock):
    trace = trace_of_waits(held, requested)
    assert f"A unlocks {lock}" in trace
    assert trace.count("unlocks") == trace.count("A unlocks")


@pytest.mark.parametrize("product", [mysql, mariadb])
@pytest.mark.parametrize(("busy_reads", "row"), [(7, "t 1"), (10**6, "a row of t")])
def test_a_row_that_innodb_omits_is_read_again(monkeypatch, product, busy_reads, row):
    run_sql, reads = Backend.run_sql, itertools.count(1)

    def with_busy_page(session, sql, *arguments, **options):
        if not re.search("lock_data|INNODB STATUS", str(sql)) or next(reads) % busy_reads == 0:
            return run_sql(session, sql, *arguments, **options)
        if "lock_data" in sql:
            return run_sql(session, sql.replace("lock_data", "NULL"))
        [[(engine, name, status)]] = run_sql(session, sql)
        return [[(engine, name, re.sub(r" PHYSICAL RECORD.*(\n \d+: .*)*", "", status))]]

    monkeypatch.setattr(Backend, "run_sql", with_busy_page)
    trace = " ".join(trace_of_waits(WRITE, WRITE, product).split())
    assert trace.count(f"is blocked on {WRITE} until A unlocks {row}") == 2


def test_a_functional_index_covers_its_column_but_is_not_a_key_of_it():
    (layout,) = mysql(FUNCTIONAL).store()._workspace.layouts
    assert layout.indexed == {"mail"}
    assert layout.unique == ({"lower(`mail`)"},)


def test_ambiguous_sql_runs_on_mariadb_unless_only_mysql_can_run_it(monkeypatch):
    assert "MariaDB" in mariadb_or_mysql(*TABLES).store().server_version
    assert "MySQL" in mariadb_or_mysql(FUNCTIONAL).store().server_version
    install_only(monkeypatch, "MySQL")
    assert "in place of" not in report(mariadb_or_mysql(*TABLES))
    assert "MySQL was used in place of MariaDB" in report(mariadb(*TABLES))


def test_the_report_says_how_to_replace_a_stand_in(monkeypatch):
    assert "in place of" not in report(mysql(*TABLES))
    install_only(monkeypatch, "MariaDB")
    text = report(mysql(*TABLES))
    assert "MariaDB was used in place of MySQL" in text and installation.INSTALL_COMMAND in text


def test_mysql_is_suggested_when_mariadb_rejects_its_syntax():
    assert "written for MySQL, declare it with mysql" in report(mariadb(*TABLES), SHARE)
    with pytest.raises(LabkitError, match="written for MySQL, declare it with mysql"):
        mariadb(FUNCTIONAL).store()


def test_a_users_server_is_detected_copied_and_reports_shared_locks(monkeypatch):
    server = start_private_server(installation.find("MySQL"))
    with contextlib.closing(Backend(server, raw=True)) as session:
        session.run_sql("""
            CREATE DATABASE shop;
            CREATE TABLE shop.t (at DATETIME DEFAULT CURRENT_TIMESTAMP, y INT AS (YEAR(at)));
            INSERT INTO shop.t (at) VALUES ('2019-06-01')
        """)
    url = server.url.replace("/?", "/shop?")
    assert source_dialect(url, None) == "mysql"
    copy = mysql(*dump_database(url, None)).store()
    assert copy._workspace.run_sql("SELECT * FROM t")[0] == (("2019-06-01 00:00:00", "2019"),)
    monkeypatch.setenv(URL, server.url)
    with exit_handlers(monkeypatch, tables):
        assert "A unlocks t 1" in trace_of_waits(WRITE, SHARE)
    server.process.kill()
