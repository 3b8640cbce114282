"""The store avoids work on the server only where that cannot change a reply."""

from dataclasses import replace

import pytest

from locklab.engine.model import resp
from locklab.engine.runtime.handles import create_store
from locklab.stores import mysql
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.client_settings import ClientSettings
from locklab.stores.sql_commands import command

pytestmark = [pytest.mark.needs("mariadb"), pytest.mark.usefixtures("every_statement_runs")]

ADD, IDS = "INSERT INTO sale (n) VALUES (1)", "SELECT id FROM sale"


@pytest.fixture
def store():
    tables = (
        f"CREATE TABLE {name} (id INT AUTO_INCREMENT PRIMARY KEY, n INT, KEY (n))"
        for name in ("sale", "note")
    )
    store = create_store(mysql(*tables))
    yield store
    store.close()


def send(store, session, *statements, isolation="REPEATABLE READ"):
    """Send statements as a program would, and return the last reply."""
    setting = f"SET SESSION TRANSACTION ISOLATION LEVEL {isolation}"
    client = ClientSettings(settings=(setting,), isolation=isolation)
    for sql in statements:
        plain = command(sql, (), session, "db")
        reply = store.execute(replace(plain, argvs=((*plain.argvs[0], client.encoded),)), 0)
    return resp.decode(reply)


def test_a_read_is_not_repeated_after_a_write_to_another_table(store, monkeypatch):
    send(store, "A1", IDS, ADD, IDS, "INSERT INTO note (n) VALUES (1)")
    monkeypatch.setattr(store, "_sync_server", lambda: pytest.fail("The server was used."))
    assert send(store, "B1", IDS) == [[1]]


def test_a_transaction_does_not_get_the_reply_of_another_session(store):
    send(store, "A1", "BEGIN", ADD)
    assert send(store, "B1", IDS) == []
    assert send(store, "A1", IDS) == [[1]]


def test_a_dirty_read_sees_a_rollback(store):
    send(store, "C1", "BEGIN", "SELECT * FROM note")  # keeps A's INSERT in the history
    send(store, "A1", "BEGIN", ADD)
    assert send(store, "B1", IDS, isolation="READ UNCOMMITTED") == [[1]]
    send(store, "A1", "ROLLBACK")
    assert send(store, "B1", IDS, isolation="READ UNCOMMITTED") == []


def test_a_counter_is_restored_without_alter_table(store, monkeypatch):
    empty, sent, run_sql = store.snapshot(), [], Backend.run_sql
    send(store, "A1", "BEGIN", ADD, ADD, "ROLLBACK")
    with_gap = store.snapshot()
    monkeypatch.setattr(Backend, "run_sql", lambda *call: sent.append(call[1]) or run_sql(*call))
    for snapshot, next_id in (empty, 1), (empty, 1), (with_gap, 3), (with_gap, 3):
        store.restore(snapshot)
        assert send(store, "A1", "BEGIN", ADD, IDS) == [[next_id]]
    assert not any(sql.startswith("ALTER") for sql in sent)
