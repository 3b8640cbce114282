"""The result of `execute`, and the errors for habits from PDO and Python's drivers."""

import pickle

import pytest

from locklab.stores import Result
from tests.locklab.stores.everyday import PGLITE, POSTGRES, SQLITE, on, on_all, run

IDS = "SELECT id FROM item ORDER BY id"


@on_all
def test_each_row_is_fetched_once(database):
    def body(db, me):
        result = db.execute(IDS)
        fetched = result.fetchone(), result.fetchall(), result.fetchone(), result.fetchall()
        return fetched, result.rows, result.value, [row for row in db.execute(IDS)]

    assert run(database, body) == (((1,), [(2,)], None, []), [(1,), (2,)], 1, [(1,), (2,)])


def test_fetching_changes_the_fingerprint_but_not_equality_or_repr():
    unread, half_read = Result([(1,), (2,)], 2), Result([(1,), (2,)], 2)
    half_read.fetchone()
    assert unread == half_read
    assert repr(half_read) == "Result(rows=[(1,), (2,)], rowcount=2)"
    assert pickle.dumps(unread) != pickle.dumps(half_read)
    assert pickle.loads(pickle.dumps(half_read)).fetchall() == [(2,)]


@on(SQLITE, POSTGRES, PGLITE)
def test_lastrowid_points_to_returning(database):
    with pytest.raises(AttributeError, match=r"'lastrowid'.*RETURNING id"):
        run(database, lambda db, me: db.execute("INSERT INTO item (id) VALUES (3)").lastrowid)


def in_with_block(db):
    with db:
        pass


@pytest.mark.parametrize(
    ("slip", "kind", "advice"),
    [
        (lambda db: db.prepare(IDS), AttributeError, "with its values in one call"),
        (lambda db: db.cursor(), AttributeError, "with its values in one call"),
        (lambda db: db.beginTransaction(), AttributeError, r'execute\("BEGIN"\)'),
        (lambda db: db.rollBack(), AttributeError, r'execute\("ROLLBACK"\)'),
        (lambda db: db.last_insert_id(), AttributeError, r"\.lastrowid"),
        (in_with_block, TypeError, r'execute\("BEGIN"\)'),
        (lambda db: db.execute(IDS).fetch(), AttributeError, r"\.fetchone\(\)"),
        (lambda db: db.execute(IDS).fetchColumn(), AttributeError, r"\.value"),
        (lambda db: db.execute(IDS).rowCount(), AttributeError, "without parentheses"),
        (lambda db: db.execute(IDS)[0], TypeError, r"\.rows"),
    ],
)
def test_a_habit_says_what_to_write_instead(slip, kind, advice):
    with pytest.raises(kind, match=advice):
        run("sqlite", lambda db, me: slip(db))
