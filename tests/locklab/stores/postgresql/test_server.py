"""Starting and connecting to PostgreSQL, and the error messages when that fails."""

import contextlib
import os
import signal
import sys
from pathlib import Path

import psycopg
import pytest
from greenlet import greenlet

from lockcourse.command.commands import main
from locklab import LabkitError, replay
from locklab.servers import NoServer, ServerGone, databases
from locklab.stores import postgres, sessions
from locklab.stores.postgresql import server as postgresql
from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.server import URL, database_server

pytestmark = [
    pytest.mark.server,
    pytest.mark.needs("postgresql"),
    pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix"),
    pytest.mark.slow,
]

TABLE = "CREATE TABLE t (x INTEGER PRIMARY KEY)"


@pytest.fixture(autouse=True)
def no_url(monkeypatch):
    monkeypatch.delenv(URL, raising=False)


@pytest.fixture
def own_server(monkeypatch):
    """Give the test a separate server, which it may kill or start with other options."""
    monkeypatch.setattr(postgresql, "_running", {})
    yield
    for server in postgresql._running.values():
        if server.process is not None:
            # SIGKILL would leak a shared memory segment, and macOS allows only a few.
            server.process.send_signal(signal.SIGQUIT)


def table(lab):
    lab.shared.db = postgres(TABLE)


def sql_worker(*statements):
    def worker(me):
        for sql in statements:
            answer = me.shared.db.execute(sql).value
        return answer

    return worker


def replies(worker, schedule="A"):
    return replay(worker, schedule, workers="A", setup=table, partial=True).pending["A"].value


# -- the private server ----------------------------------------------------------------------------


def test_the_private_server_is_reused_and_isolated():
    server = database_server()
    assert database_server() is server
    assert server.name == f"PostgreSQL {server.version}"
    assert int(server.version.split(".")[0]) >= postgresql.MIN_VERSION
    folder = server.log.parent
    assert folder.stat().st_mode & 0o077 == 0, "nobody else may enter"
    with psycopg.connect(server.url) as connection:
        asked = connection.execute(
            "SELECT current_setting('listen_addresses'), current_setting('unix_socket_directories')"
        )
        assert asked.fetchone() == ("", str(folder))


def test_a_long_socket_path_falls_back_to_loopback_with_a_password(own_server, monkeypatch):
    monkeypatch.setattr(postgresql, "SOCKET_PATH_MAX", 5)
    monkeypatch.setenv("PGSSLMODE", "require")  # meant for the user's own databases
    assert replies(sql_worker("SELECT 1 + 1")) == 2
    server = database_server()
    address = psycopg.conninfo.conninfo_to_dict(server.url)
    assert address["host"] == "127.0.0.1"
    with pytest.raises(psycopg.OperationalError, match="password"):
        psycopg.connect(psycopg.conninfo.make_conninfo(server.url, password="guess"))


def test_executables_that_only_root_can_access_are_copied(own_server, monkeypatch):
    monkeypatch.setattr(postgresql, "_is_world_accessible", lambda folder: False)
    if os.geteuid() != 0:  # Take the same path as root, without changing the user.
        monkeypatch.setattr(postgresql, "unprivileged_user", lambda folder: {"user": os.geteuid()})
    server = database_server()
    (program,) = (word for word in server.process.args if word.endswith("/postgres"))
    assert Path(program).is_relative_to(server.log.parent)


# -- failures --------------------------------------------------------------------------------------


def test_a_server_that_stops_during_a_transaction_is_reported_and_replaced(own_server):
    def ask(me):
        me.shared.db.execute("BEGIN")
        server = database_server().process  # once, because a later call would start a new one
        server.send_signal(signal.SIGQUIT)  # immediate shutdown
        server.wait()  # a timeout would poll with virtual sleeps
        me.shared.db.execute("INSERT INTO t VALUES (1)")

    with pytest.raises(ServerGone, match=r"PostgreSQL .* has stopped .*A new server starts"):
        replies(ask, "A A")
    assert replies(sql_worker("SELECT 1")) == 1


def test_a_server_whose_files_were_cleaned_up_is_replaced(own_server):
    old = database_server()
    old.log.unlink()
    assert "files have been deleted" in old.state("no answer")
    assert replies(sql_worker("SELECT 1")) == 1
    assert old.process.poll() is not None and not old.log.parent.exists()


@pytest.mark.parametrize(
    ("output", "advice"),
    [
        ('invalid byte sequence for encoding "UTF8": 0xe9 0x2f 0x65', "café. Move the project"),
        ("No space left on device", "initdb failed: No space"),
    ],
)
def test_initdb_failing_in_an_accented_path(tmp_path, output, advice):
    initdb = tmp_path / "café" / "initdb"
    initdb.parent.mkdir()
    initdb.write_text(f"#!/bin/sh\necho '{output}'; exit 1")
    initdb.chmod(0o700)
    with pytest.raises(NoServer, match=advice):
        postgresql._run_initdb(initdb.parent, tmp_path, "", {})


@contextlib.contextmanager
def timing_out_when(state):
    """Let a statement's time run out as soon as its row in pg_stat_activity meets a condition."""
    send = Backend.send

    def send_and_wait(backend, argv):
        send(backend, argv)
        query = f"SELECT 1 FROM pg_stat_activity WHERE pid = {backend.pid} AND {state}"
        while not observer.execute(query).fetchone():
            pass
        patch.setattr(sessions, "TIMEOUT_S", 0)

    with (
        psycopg.connect(database_server().url, autocommit=True) as observer,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setattr(Backend, "send", send_and_wait)
        yield


def test_an_endless_statement_times_out_with_the_server_state():
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
    with (
        timing_out_when("query LIKE 'WITH %' AND wait_event IS NULL"),
        pytest.raises(LabkitError, match="not answered A's .WITH .* within .*: running"),
    ):
        replies(sql_worker(endless))
    assert replies(sql_worker("SELECT 1")) == 1


def test_a_wait_for_another_programs_lock_is_reported():
    asked = []

    def other_program():
        sql = "SELECT datname FROM pg_database WHERE datname LIKE 'labkit%' ORDER BY oid"
        with psycopg.connect(database_server().url) as connection:
            names = [name for (name,) in connection.execute(sql).fetchall()]
        for name in names:
            url = psycopg.conninfo.make_conninfo(database_server().url, dbname=name)
            asked.append(psycopg.connect(url))
            asked[-1].execute("SELECT pg_advisory_lock(1)")

    def lock_it_first(me):
        if not asked:
            greenlet(other_program).switch()  # The worker itself may not connect.
        me.shared.db.execute("SELECT pg_advisory_lock(1)")

    with (
        timing_out_when("wait_event = 'advisory'"),
        pytest.raises(LabkitError, match="Server state: Lock: advisory"),
    ):
        replies(lock_it_first)
    for connection in asked:
        connection.close()


def test_a_missing_server_gives_a_one_line_error(monkeypatch, capsys):
    monkeypatch.setattr(postgresql, "_find_installations", dict)
    assert databases() == {}
    with pytest.raises(NoServer, match="^There is no PostgreSQL here; pip install .* or set LABK"):
        replies(sql_worker("SELECT 1"))
    assert main(["case", "write-skew"]) == 1
    output = capsys.readouterr().out
    assert output.startswith("There is no PostgreSQL here") and output.count("\n") == 1


@pytest.mark.parametrize(
    ("url", "sentence"),
    [
        ("postgresql://me:hunter2@127.0.0.1:{port}/x", "LABKIT_POSTGRES_URL names does not answer"),
        ("mysql://me:hunter2@localhost/x", "LABKIT_POSTGRES_URL is not a valid URL. Use the form"),
        ("postgresql://me:hunter2@localhost:port/x", 'invalid integer value "port"'),
    ],
)
def test_a_bad_url_is_reported_without_its_password(monkeypatch, closed_port, url, sentence):
    monkeypatch.setenv(URL, url.format(port=closed_port))
    with pytest.raises(LabkitError, match=sentence) as caught:
        replies(sql_worker("SELECT 1"))
    assert "hunter2" not in str(caught.value)


def test_a_server_that_is_too_old_is_rejected(monkeypatch):
    monkeypatch.setenv(URL, database_server().url)
    monkeypatch.setattr(postgresql, "_running", {})
    monkeypatch.setattr(postgresql, "MIN_VERSION", 99)
    with pytest.raises(NoServer, match=r"is version \d+, and 99 or later is needed"):
        replies(sql_worker("SELECT 1"))
