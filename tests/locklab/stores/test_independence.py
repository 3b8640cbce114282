"""Merging MySQL histories by table preserves every outcome and the number of schedules."""

import pytest

from locklab import explore
from locklab.stores import mariadb
from locklab.stores.mysql.store import Database

pytestmark = [pytest.mark.needs("mariadb"), pytest.mark.slow]

SCHEMA = (
    "CREATE TABLE item (id INT PRIMARY KEY, n INT)",
    "CREATE TABLE line (id INT PRIMARY KEY, item INT, FOREIGN KEY (item) REFERENCES item (id))",
    "CREATE TABLE note (id INT AUTO_INCREMENT PRIMARY KEY, n INT)",
    "CREATE TABLE tag (id INT PRIMARY KEY, item INT, FOREIGN KEY (item) REFERENCES item (id))",
    "INSERT INTO item VALUES (1, 0), (2, 0)",
)
UPDATE, NOTE = "UPDATE item SET n = n + 1 WHERE id = 1", "INSERT INTO note (n) VALUES (1)"
ITEMS, NOTES = "SELECT * FROM item", "SELECT * FROM note"
CLAIM = "SELECT * FROM item ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
#: A's transaction, and B's statements.
CASES = {
    "counter": ([NOTE, NOTE, NOTES], [UPDATE, "INSERT INTO note (n) VALUES (2)"]),
    "read view": ([NOTES, ITEMS], [UPDATE]),
    "foreign key": (
        ["INSERT IGNORE INTO line VALUES (1, 3)", "SELECT * FROM line"],
        ["INSERT INTO item VALUES (3, 0)"],
    ),
    "common parent": (
        ["INSERT INTO line VALUES (1, 1)", UPDATE],
        ["INSERT INTO tag VALUES (1, 1)", CLAIM],
    ),
    "skip locked": ([CLAIM], ["BEGIN", UPDATE, "COMMIT", CLAIM]),
    "other row": ([UPDATE, ITEMS], ["DELETE FROM item WHERE id = 2", UPDATE]),
    "missing row": (
        ["UPDATE item SET n = 5 WHERE id = 3", ITEMS],
        ["INSERT INTO item VALUES (3, 0)"],
    ),
}


def reply_to(db, statement):
    try:
        return db.execute(statement).rows
    except db.Error as error:
        return error.args[0]


def search(monkeypatch, case, isolation, merge, **options):
    """Return the number of schedules, and the sequences of replies that each worker can get."""
    sync, seen = Database._sync_server, set()

    def always_replay(store):
        store._disable_pool()
        store._server_state = None
        sync(store)

    def setup(lab):
        lab.shared.db = mariadb(*SCHEMA, isolation=isolation, **options)

    def worker(me):
        statements = ["BEGIN", *case[0], "COMMIT"] if me.name == "A" else case[1]
        replies = repr([reply_to(me.shared.db, statement) for statement in statements])
        seen.add(replies)
        return replies

    with monkeypatch.context() as patch:
        patch.setattr(Database, "_merges_by_table", lambda *_: merge)
        patch.setattr(Database, "_sync_server", always_replay)
        result = explore(worker, setup=setup, check=lambda final: None, pauses=0, reductions="off")
    return result.schedules, seen


@pytest.mark.parametrize(
    ("name", "isolation"),
    [*((name, "REPEATABLE READ") for name in CASES), ("missing row", "READ COMMITTED")],
)
def test_merging_changes_no_result(monkeypatch, name, isolation):
    merged, plain = (search(monkeypatch, CASES[name], isolation, merge) for merge in (True, False))
    assert merged == plain


#: Error 1020 in `note` releases A's lock in `item`, which changes the row that B claims.
CONFLICT = (
    [UPDATE, NOTES, "UPDATE note SET n = 2", UPDATE],
    [NOTE, "BEGIN", CLAIM, "COMMIT"],
)


@pytest.mark.mariadb_only
def test_merging_changes_no_result_with_snapshot_isolation(monkeypatch):
    merged, plain = (
        search(monkeypatch, CONFLICT, "REPEATABLE READ", merge, innodb_snapshot_isolation=True)
        for merge in (True, False)
    )
    assert merged == plain
