"""Starting and connecting to MariaDB, and the error messages when that fails."""

import contextlib
import os
import sys

import pytest

from locklab import LabkitError, replay, stores
from locklab.servers import NoServer, ServerGone
from locklab.stores.mysql import installation
from locklab.stores.mysql import server as mariadb
from locklab.stores.mysql.server import URL, mariadb_server
from tests.locklab.servers.test_launcher import wait_until

pytestmark = [
    pytest.mark.server,
    pytest.mark.mariadb_only,
    pytest.mark.needs("mariadb"),
    pytest.mark.skipif(sys.platform == "win32", reason="signals as on Unix"),
]


@pytest.fixture(autouse=True)
def no_url(monkeypatch):
    monkeypatch.delenv(URL, raising=False)


def asked(server, sql, **settings):
    with contextlib.closing(server.connect(**settings)) as connection:
        cursor = connection.cursor()
        cursor.execute(sql)
        return cursor.fetchone()


def test_the_private_server_is_reused_and_isolated():
    server = mariadb_server()
    assert mariadb_server() is server
    assert server.name == f"MariaDB {server.version}"
    folder = server.log.parent
    assert folder.stat().st_mode & 0o077 == 0, "nobody else may enter"
    assert asked(server, "SELECT @@skip_networking, @@socket") == (1, str(folder / "s"))


def test_connections_have_default_settings_and_share_named_locks():
    server = mariadb_server()
    assert asked(server, "SELECT @@tx_isolation, @@autocommit") == ("REPEATABLE-READ", 1)
    with contextlib.closing(server.connect()) as one:
        one.cursor().execute("SELECT GET_LOCK('invoice', 0)")
        assert asked(server, "SELECT GET_LOCK('invoice', 0)") == (0,)
    wait_until(lambda: asked(server, "SELECT IS_FREE_LOCK('invoice')") == (1,))


def test_a_server_that_stops_during_a_transaction_is_reported(monkeypatch):
    monkeypatch.setattr(mariadb, "_running", {})
    server = mariadb_server()

    def ask(me):
        me.shared.db.execute("BEGIN")
        server.process.kill()
        server.process.wait()
        me.shared.db.execute("INSERT INTO t VALUES (1)")

    def table(lab):
        lab.shared.db = stores.mariadb("CREATE TABLE t (id INTEGER)")

    with pytest.raises(ServerGone, match="MariaDB .* has stopped"):
        replay(ask, "A A", workers="A", setup=table)


def test_a_stopped_server_is_replaced(monkeypatch):
    monkeypatch.setattr(mariadb, "_running", {})
    first = mariadb_server()
    first.process.kill()
    first.process.wait()
    with pytest.raises(LabkitError, match="The MariaDB server|MariaDB .* has stopped"):
        first.connect()
    second = mariadb_server()
    assert second is not first and asked(second, "SELECT 1") == (1,)
    second.process.kill()


def test_the_server_is_found_without_sbin_on_the_path(monkeypatch):
    monkeypatch.setenv("PATH", os.defpath.replace("/usr/sbin", ""))
    assert mariadb.server_source()


def test_a_missing_server_gives_an_install_hint(monkeypatch):
    monkeypatch.setattr(installation, "find", lambda product: None)
    with pytest.raises(NoServer, match="without root: .* conda-forge mysql-server=8.4"):
        mariadb_server()


@pytest.mark.parametrize(
    ("url", "sentence"),
    [
        ("mysql://me:hunter2@127.0.0.1:{port}/x", "LABKIT_MYSQL_URL names does not answer"),
        (
            "postgresql://me:hunter2@localhost/x",
            "LABKIT_MYSQL_URL is not a valid URL. Use the form",
        ),
        ("mysql://me:hunter2@localhost:port/x", "LABKIT_MYSQL_URL is not a valid URL"),
        ("mysql:me:hunter2@localhost", "LABKIT_MYSQL_URL is not a valid URL"),
        ("mysql://me:hunter2@localhost/x?tls=on", "LABKIT_MYSQL_URL is not a valid URL"),
    ],
)
def test_a_bad_url_is_reported_without_its_password(monkeypatch, closed_port, url, sentence):
    monkeypatch.setenv(URL, url.format(port=closed_port))
    with pytest.raises(LabkitError, match=sentence) as caught:
        mariadb_server()
    assert "hunter2" not in str(caught.value)


def test_a_users_server_is_reached_by_its_url(monkeypatch):
    ours = mariadb_server()
    asked(ours, "CREATE OR REPLACE DATABASE mine")
    monkeypatch.setenv(URL, f"mysql://me@localhost/mine?unix_socket={ours.address['unix_socket']}")
    own = mariadb_server()
    assert own.process is None and own.version == ours.version
    assert asked(own, "SELECT DATABASE()") == ("mine",)


def test_a_server_that_does_not_enforce_privileges_is_rejected(monkeypatch):
    monkeypatch.setenv(URL, mariadb_server().url)
    with pytest.raises(LabkitError, match="cannot check the account's privileges .*skip-grant"):
        stores.mariadb("CREATE TABLE t (id INTEGER)").store()


def test_a_server_that_is_too_old_is_rejected(monkeypatch):
    monkeypatch.setattr(mariadb, "_running", {})
    monkeypatch.setenv(installation.PROGRAM, mariadb.server_source())
    monkeypatch.setitem(installation.MIN_VERSION, "MariaDB", (99, 0))
    with pytest.raises(NoServer, match=r"is MariaDB \d+\.\d+\.\d+, and 99.0 or later is needed"):
        mariadb_server()
