"""Tables are restored exactly, and only those that a statement can reach are visited."""

from contextlib import closing
from dataclasses import replace

import pytest

from locklab import NotModelled, explore, replay, serializable_outcome
from locklab.engine.model.contents import LayeredContents
from locklab.engine.model.timestamps import EPOCH_S, starting_at
from locklab.engine.model.verdict import Verdict
from locklab.stores.mysql.backend import Backend
from locklab.stores.mysql.committed import DataTracker
from locklab.stores.mysql.resource import mariadb, mysql
from locklab.stores.mysql.table_reader import LARGE_TABLE_ROWS
from locklab.stores.sql_commands import command

MANY = ", ".join(f"({n}, {n}, 0)" for n in range(1, LARGE_TABLE_ROWS + 10))
SCHEMA = (
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
    "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, legacy INT INVISIBLE, stock INT, "
    "size ENUM('s') NOT NULL, weight FLOAT, added DATE)",
    "INSERT INTO item (id, legacy, stock, size, weight, added) "
    "VALUES (0, 7, 5, '', 1.2345678, '0000-00-00')",
    "CREATE TABLE part (item_id INT, "
    "FOREIGN KEY (item_id) REFERENCES item (id) ON DELETE CASCADE ON UPDATE CASCADE)",
    "INSERT INTO part VALUES (0)",
    "CREATE VIEW shelf AS SELECT stock FROM item",
    "CREATE TABLE large (id INT AUTO_INCREMENT PRIMARY KEY, code INT UNIQUE, hits INT)",
    f"INSERT INTO large VALUES {MANY}",
)
EVERYTHING = (
    "SELECT *, legacy, weight + 0e0 FROM item; SELECT * FROM part; SELECT * FROM large; "
    "SELECT auto_increment FROM information_schema.tables "
    "WHERE table_schema = DATABASE() AND table_name = 'large'"
)


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(each, marks=pytest.mark.needs(each.__name__)) for each in (mariadb, mysql)
    ],
)
def database(request):
    return request.param


@pytest.fixture
def workspace(database):
    with closing(database(*SCHEMA).store()) as store:
        workspace = store._workspace
        workspace.restore(workspace.initial)
        workspace.current = None
        yield workspace


def run(workspace, sql):
    backend = workspace.backends[0] if workspace.backends else workspace.add_backend()
    backend.send(command(sql, (), "A1", "db").argvs[0])
    assert not backend.reply().startswith(b"-")


@pytest.mark.parametrize(
    "sql",
    [
        "DELETE FROM item",
        "UPDATE item SET id = 9",
        "UPDATE shelf SET stock = 4",
        "UPDATE large SET hits = NULL WHERE id = 5",
        "UPDATE large SET code = 0 WHERE id = 5",
        "REPLACE INTO large (code) VALUES (5)",
        "ALTER TABLE large DROP hits",
    ],
)
def test_a_write_is_seen_and_undone(workspace, sql):
    original = workspace.run_sql(EVERYTHING)
    run(workspace, "BEGIN")
    run(workspace, sql)
    workspace.read()
    run(workspace, "COMMIT")
    reread = DataTracker(workspace._admin, []).initial
    assert dict(workspace.read().contents) == dict(reread.contents)
    assert reread.contents != workspace.initial.contents
    workspace.restore(workspace.initial)
    assert workspace.run_sql(EVERYTHING) == original


def test_a_table_with_a_counter_is_restored_after_ddl(workspace):
    run(workspace, "ALTER TABLE large DROP hits")
    workspace.restore(workspace.initial)
    assert workspace.read().fingerprint == workspace.initial.fingerprint


def test_untouched_tables_are_neither_read_nor_written(workspace, monkeypatch):
    sent, run_sql = [], Backend.run_sql
    run(workspace, "UPDATE item SET stock = 4")
    monkeypatch.setattr(
        Backend, "run_sql", lambda self, sql: sent.append(sql) or run_sql(self, sql)
    )
    assert "large 5" in workspace.read().contents
    workspace.restore(workspace.initial)
    assert sent
    assert not [sql for sql in sent if "large" in sql or "part" in sql]


#: Tables in which an INSERT with nothing but an ID succeeds, fails, or cannot be rolled back.
COUNTED = {
    "plain": "n INT NOT NULL) COMMENT 'ENGINE=InnoDB AUTO_INCREMENT=99'",
    "checked": "n INT NOT NULL CHECK (n > 0))",
    "taken": "n INT NOT NULL DEFAULT 1 UNIQUE)",
    "myisam": "n INT) ENGINE=MyISAM",
}


def test_counters_are_raised_and_lowered_without_changing_rows(database):
    schema = [
        sql
        for name, rest in COUNTED.items()
        for sql in (
            f"CREATE TABLE {name} (id INT AUTO_INCREMENT PRIMARY KEY, {rest}",
            f"INSERT INTO {name} (n) VALUES (1)",
        )
    ]
    on_server = (
        "SELECT table_name, auto_increment FROM information_schema.tables "
        "WHERE table_schema = DATABASE() AND auto_increment ORDER BY 1"
    )
    no_counter = "CREATE TABLE note (n INT COMMENT 'auto_increment')"
    with closing(database(*schema, no_counter).store()) as store:
        workspace = store._workspace
        for next_id in 7, 3, 2:
            counters = tuple((name, next_id) for name in sorted(COUNTED))
            wanted = replace(workspace.initial, counters=counters)
            workspace.restore(wanted)
            assert {(name, int(n)) for name, n in workspace.run_sql(on_server)[0]} == {*counters}
            reread = DataTracker(workspace._admin, []).initial
            assert (reread.tables, reread.counters) == (wanted.tables, counters)


@pytest.mark.parametrize(
    ("value", "reusable"),
    [("'2026-03-01 10:00:00'", True), ("DEFAULT", False), ("NOW() + INTERVAL 1 WEEK", False)],
)
def test_data_is_reloaded_only_if_it_depends_on_the_start_time(database, value, reusable):
    schema = "CREATE TABLE t (at DATETIME DEFAULT NOW())", f"INSERT INTO t VALUES ({value})"
    with closing(database(*schema).store()) as store, starting_at(EPOCH_S + 1_000):
        assert store._workspace.has_loaded(schema) == reusable


@pytest.mark.needs("mariadb")
@pytest.mark.mariadb_only
def test_a_system_versioned_table_is_read_only():
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY) WITH SYSTEM VERSIONING",
            "INSERT INTO t VALUES (1)",
        )

    def trace(sql):
        return replay(lambda me: me.shared.db.execute(sql), "A", workers="A", setup=setup)

    assert "db.t 1" in trace("SELECT id FROM t").start
    with pytest.raises(NotModelled, match="DROP SYSTEM VERSIONING"):
        trace("DELETE FROM t")


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(("stock", "verdict"), [("{}", Verdict.VIOLATED), ("stock", Verdict.HOLDS)])
def test_a_search_never_iterates_over_all_rows(monkeypatch, stock, verdict):
    def setup(lab):
        lab.shared.db = mariadb(*SCHEMA)

    def worker(me):
        seen = me.shared.db.execute("SELECT stock FROM item").value
        me.shared.db.execute(f"UPDATE item SET stock = {stock.format(seen)} - 1 WHERE id = 0")

    def sees_untouched_rows(lab):
        assert lab.shared.db.execute("SELECT COUNT(*) FROM large").value > LARGE_TABLE_ROWS

    monkeypatch.setattr(LayeredContents, "__iter__", lambda _: pytest.fail("Use differences()."))
    result = explore(worker, setup=setup, check=[serializable_outcome, sees_untouched_rows])
    assert result.verdict is verdict


def test_a_table_that_has_grown_is_read_in_the_same_order_each_time(workspace):
    versions = []
    for _ in range(2):
        run(workspace, "INSERT INTO item (id, size) SELECT id, 's' FROM large")
        versions.append(workspace.read().tables)
        run(workspace, "UPDATE item SET stock = stock")
        versions.append(workspace.read().tables)
        assert f"item {LARGE_TABLE_ROWS}" in workspace.read().contents
        workspace.restore(workspace.initial)
        workspace.current = None
    assert len(set(versions)) == 1
