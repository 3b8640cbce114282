"""The store avoids work on the server only where that cannot change a reply."""

from dataclasses import replace

import pytest

from locklab.engine.model import resp
from locklab.engine.model.commands import Waiting
from locklab.engine.runtime.handles import create_store
from locklab.stores import mysql
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.client_settings import ClientSettings
from locklab.stores.sql_commands import command

pytestmark = [pytest.mark.needs("mariadb"), pytest.mark.usefixtures("every_statement_runs")]

ADD, IDS = "INSERT INTO sale (n) VALUES (1)", "SELECT id FROM sale"
NOTE, LINE = "INSERT INTO note (n) VALUES (1)", "INSERT INTO line VALUES (1)"


@pytest.fixture
def store():
    tables = (
        f"CREATE TABLE {name} (id INT AUTO_INCREMENT PRIMARY KEY, n INT, KEY (n))"
        for name in ("sale", "note")
    )
    line = "CREATE TABLE line (sale INT, FOREIGN KEY (sale) REFERENCES sale (id) ON DELETE CASCADE)"
    store = create_store(mysql(*tables, line, "CREATE VIEW sales AS SELECT id FROM sale"))
    yield store
    store.close()


def send(store, session, *statements, isolation="REPEATABLE READ"):
    """Send statements as a program would, and return the last reply."""
    setting = f"SET SESSION TRANSACTION ISOLATION LEVEL {isolation}"
    client = ClientSettings(settings=(setting,), isolation=isolation)
    for sql in statements:
        plain = command(sql, (), session, "db")
        reply = store.execute(replace(plain, argvs=((*plain.argvs[0], client.encoded),)), 0)
    return reply if isinstance(reply, Waiting) else resp.decode(reply)


def test_a_read_is_not_repeated_after_a_write_to_another_table(store, monkeypatch):
    send(store, "A1", IDS, ADD, IDS, NOTE)
    monkeypatch.setattr(store, "_sync_server", lambda: pytest.fail("The server was used."))
    assert send(store, "B1", IDS) == [[1]]


def test_a_write_is_not_repeated_while_a_transaction_uses_another_table(store, monkeypatch):
    empty = store.snapshot()
    send(store, "B1", ADD)
    store.restore(empty)
    send(store, "A1", NOTE, "BEGIN", NOTE)
    with monkeypatch.context() as patch:
        patch.setattr(store, "_sync_server", lambda: pytest.fail("The server was used."))
        assert send(store, "B1", ADD) == 1
    assert send(store, "B1", ADD, IDS) == [[1], [2]]
    assert send(store, "A1", "SELECT id FROM note") == [[1], [2]]


#: The statements of each session after `ADD`, and a write that B then makes. B has made the same
#: write directly after `ADD`, too.
BEFORE_A_WRITE = {
    "other rows": ({"A1": ["UPDATE sale SET n = 2"]}, "DELETE FROM sale WHERE n = 1"),
    "other counter": ({"A1": ["BEGIN", ADD, "ROLLBACK"]}, ADD),
    "other columns": ({"A1": ["ALTER TABLE note MODIFY n INT CHECK (n > 1)"]}, NOTE),
    "missing parent": ({"A1": ["DELETE FROM sale"]}, LINE),
    "cascade": ({"A1": [LINE]}, "DELETE FROM sale"),
    "locked parent": ({"A1": ["BEGIN", f"{IDS} FOR UPDATE"]}, LINE),
    "locked by a child": ({"A1": ["BEGIN", LINE]}, "SELECT * FROM sale FOR UPDATE"),
    "locked through a view": ({"A1": ["BEGIN", "SELECT * FROM sales FOR UPDATE"]}, LINE),
    "own transaction": ({"B1": ["BEGIN"]}, ADD),
    "read view": ({"A1": ["BEGIN", "SELECT * FROM note"]}, ADD),
    "named lock": ({"A1": ["SELECT GET_LOCK('k', 1)"]}, ADD),
    "own named lock": ({}, "SELECT GET_LOCK('k', 1) FROM sale"),
    "waiter": ({"A1": ["BEGIN", f"{IDS} FOR UPDATE"], "C1": ["BEGIN", LINE]}, NOTE),
}


@pytest.mark.parametrize("name", BEFORE_A_WRITE)
def test_a_remembered_write_leads_to_the_same_state_as_the_server(store, name):
    sessions, write = BEFORE_A_WRITE[name]
    send(store, "A1", ADD)
    start = store.snapshot()
    send(store, "B1", write)
    store.restore(start)
    for session, statements in sessions.items():
        send(store, session, *statements)
    before, results = store.snapshot(), []
    for _ in range(2):
        store.restore(before)
        reply, after = send(store, "B1", write), store.snapshot()
        results.append((repr(reply), after.fingerprint, after.committed.tables, after.sessions))
        store._write_results.clear()
    assert results[0] == results[1]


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
