"""A timeline draws the database locks that its trace gives evidence for."""

import pytest

from locklab import replay
from locklab.drawing.story import Story
from locklab.drawing.timeline import timeline
from locklab.stores import mariadb, mysql, postgres, sqlite

LOCK = "SELECT credit FROM customers WHERE id = 1 FOR UPDATE"
UPDATE = "UPDATE customers SET credit = 70 WHERE id = 1"
INSERT = "INSERT INTO customers VALUES (3, 0)"
ROW = "db.customers 1"

pytestmark = pytest.mark.slow
on_each_server = pytest.mark.parametrize(
    "server",
    [
        postgres,
        pytest.param(mysql, marks=pytest.mark.needs("mysql")),
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    ],
)


def run(server, statements, schedule, check=None):
    def setup(lab):
        lab.shared.db = server(
            "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
            "INSERT INTO customers VALUES (1, 100), (2, 100)",
        )

    def worker(me):
        for statement in statements:
            me.shared.db.execute(statement)

    return replay(worker, schedule, setup=setup, check=check, partial=check is None)


def spans(lanes):
    return {key: [(one.workers, one.start, one.end) for one in lane] for key, lane in lanes.items()}


@on_each_server
def test_a_row_lock_passes_to_the_waiting_worker_at_the_commit(server):
    trace = run(server, ["BEGIN", LOCK, UPDATE, "COMMIT"], "A A B B A A B B")
    story = Story(trace, "*lock*")
    assert spans(story.row_locks) == {ROW: [("A", 2, 6), ("B", 6, 8)]}
    assert spans(story.lock_waits) == {ROW: [("B", 4, 6)]}
    assert all(f">{label}<" in timeline(trace).svg for label in ("locked by A", "B waits"))


@on_each_server
def test_an_insert_holds_a_lock_on_its_key_that_shows_when_another_waits(server):
    story = Story(run(server, ["BEGIN", INSERT, "ROLLBACK"], "A A B B A"), "*lock*")
    assert spans(story.row_locks) == {"db.customers (same key)": [("A", 2, 5)]}


@on_each_server
@pytest.mark.parametrize(
    ("statements", "schedule", "expected"),
    [
        ([UPDATE, LOCK], "A A", {}),
        (["BEGIN", LOCK.removesuffix(" FOR UPDATE"), "COMMIT"], "A A A", {}),
        (["BEGIN", f"{UPDATE} AND credit = 5", "COMMIT"], "A A A", {}),
        (["BEGIN", "SAVEPOINT s", UPDATE, "ROLLBACK TO s", "COMMIT"], "A A A A A", {}),
        (["BEGIN", UPDATE, "COMMIT"], "A A", {ROW: [("A", 2, None)]}),
        (["BEGIN", UPDATE, "COMMIT"], "A A A!", {ROW: [("A", 2, 3)]}),
        (
            ["BEGIN", "SELECT * FROM customers ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED", "END"],
            "A A B B",
            {ROW: [("A", 2, None)], "db.customers 2": [("B", 4, None)]},
        ),
    ],
)
def test_only_locks_that_certainly_outlast_a_step_are_drawn(server, statements, schedule, expected):
    assert spans(Story(run(server, statements, schedule), "*lock*").row_locks) == expected


def test_sqlite_has_no_row_locks():
    assert not Story(run(sqlite, ["BEGIN", UPDATE, "COMMIT"], "A A A"), "*lock*").row_locks


@on_each_server
def test_a_lost_update_is_marked_even_if_the_server_reports_no_changed_row(server):
    statements = ["BEGIN", LOCK.removesuffix(" FOR UPDATE"), UPDATE, "COMMIT"]
    trace = run(server, statements, "A A B B A B A B", check=lambda lab: "an update is lost")
    assert "Step 6 overwrites A&#x27;s write" in timeline(trace).svg
