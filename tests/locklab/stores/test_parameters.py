"""Placeholders and values in the styles of PDO and of Python's drivers."""

from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import pytest

from tests.locklab.stores.everyday import (
    MARIADB,
    PGLITE,
    POSTGRES,
    SQLITE,
    on,
    on_all,
    on_servers,
    programming_error,
    rows,
    run,
)

FIND = "SELECT id FROM item WHERE "


@pytest.mark.slow
@on_all
@pytest.mark.parametrize(
    ("condition", "values"),
    [
        ("name = ? AND s = ?", ("salt", 4)),
        ("name = ? AND s = ?", (["salt", 4],)),
        ("name = %s AND s = %s", (("salt", 4),)),
        ("name = %s AND s = %s", ("salt", 4)),
        ("s = :s AND name = :name AND id < :s", ({"name": "salt", ":s": 4},)),
        ("s = %(s)s AND name = %(name)s", ({"name": "salt", "s": 4},)),
        ("name LIKE '%s%'", ()),
        ("name LIKE '%s%'", ([],)),
        ("name LIKE '%s%'", ({},)),
        ("name LIKE '%s%' AND name <> ':a?' AND s = %s /* %s */", (4,)),
        ("name <> '5%%' AND 9 %%s < %s", (2,)),
        ("name <> '5%' AND name <> ':b' AND '%%' <> '%' AND s > :a", ({"a": 0},)),
        ("9 %s = 1", ()),
        ("9 %s = ?", (1,)),
        ("id IN (?)", ([1],)),
    ],
)
def test_each_style_finds_the_row(database, condition, values):
    assert rows(database, FIND + condition, *values) == [(1,)]


@on(POSTGRES, PGLITE)
def test_postgresql_keeps_its_own_syntax(database):
    assert rows(database, "SELECT $2::text, $1::int, $1", 1, "a") == [("a", 1, 1)]
    sql = "SELECT :s::text, (ARRAY[7, 8])[2:s]::text FROM item WHERE id = 1"
    assert rows(database, sql, {"s": 5}) == [("5", "{8}")]


@on(SQLITE)
def test_sqlite_keeps_its_own_placeholders(database):
    assert rows(database, "SELECT ?2, ?1, ?1", 1, 2) == [(2, 1, 1)]


@pytest.mark.slow
@on_servers
@pytest.mark.parametrize(
    ("condition", "values", "message"),
    [
        ("id = ? AND s = ?", (1,), "2 placeholders, but got 1 value. Pass one value for each"),
        ("id = ?", (), "1 placeholder, but got 0 values"),
        ("id = %s AND s = %s", ([1],), "2 placeholders, but got 1 value"),
        ("name = '?'", ("salt",), "0 placeholders, but got 1 value. Write one ? for each value, w"),
        ("id IN (?)", ([1, 2],), "IN (?, ?)"),
        ("id = :id", (1,), "For :id, pass a dict"),
    ],
)
def test_the_number_of_values_must_match(database, condition, values, message):
    assert message in programming_error(database, FIND + condition, *values)


@pytest.mark.slow
@on_all
@pytest.mark.parametrize(
    ("condition", "values", "message"),
    [
        ("id = :id AND s = :s", ({"id": 1},), "no value for :s"),
        ("id = :id AND name = ':name'", ({"id": 1, "name": "a"},), "no placeholder for the key"),
        ("id = :id AND s = ?", ({"id": 1},), "write every placeholder as :name"),
        ("id = 1", ({"id": 1},), "write every placeholder as :name"),
        ("id IN (:ids)", ({"ids": [1, 2]},), "IN (?, ?)"),
        ("id IN (?) AND s = ?", ([1, 2], 4), "IN (?, ?)"),
        ("id = ?", (timedelta(1),), "Add it to datetime.now()"),
        ("id = ?", (Decimal("NaN"),), "a finite number"),
        ("id = :id", (), "The placeholder :id has no value"),
        ("id = %s", (), "The placeholder %s has no value"),
        ("id = $id", (), "Python does not put variables such as $id"),
        ("id = 1; SELECT 2", (), "Call execute() once for each"),
    ],
)
def test_a_slip_says_what_to_write(database, condition, values, message):
    assert message in programming_error(database, FIND + condition, *values)


@on_all
def test_an_ordinary_error_is_not_taken_for_a_slip(database):
    def body(db, me):
        with pytest.raises(db.IntegrityError):
            db.execute("INSERT INTO item (id) SELECT 9 %s FROM item WHERE id = 1")

    run(database, body)


@on_all
def test_a_decimal_is_a_number(database):
    sql = FIND + "price = ? AND ? < 10"
    assert rows(database, sql, Decimal("0.30"), Decimal("9.5")) == [(1,)]


@on_all
def test_a_uuid_is_its_text(database):
    assert rows(database, FIND + "id = 1 AND ? = ?", UUID(int=7), str(UUID(int=7))) == [(1,)]


@on_servers
def test_a_decimal_is_exact(database):
    sql = FIND + "price - ? = ? AND ? <> ?"
    large = Decimal("1E+17")
    values = Decimal("0.1"), Decimal("0.2"), large, large + Decimal("0.01")
    assert rows(database, sql, values) == [(1,)]


@on_all
def test_dates_and_times_are_stored_in_utc(database):
    stamp = "TIMESTAMP" if database in ("postgres", "pglite") else "DATETIME"
    table = f"CREATE TABLE t (id INT PRIMARY KEY, d DATE, t TIME, naive {stamp}, aware {stamp})"
    noon = datetime(2026, 3, 4, 12)
    values = date(2026, 3, 4), time(12, 30), noon, noon.replace(tzinfo=timezone(timedelta(hours=2)))

    def body(db, me):
        db.execute("INSERT INTO t VALUES (1, ?, ?, ?, ?)", values)
        return db.execute("SELECT d, t, naive, aware FROM t WHERE aware = ?", values[3]).rows

    expected = "2026-03-04", "12:30:00", "2026-03-04 12:00:00", "2026-03-04 10:00:00"
    assert run(database, body, [table]) == [expected]


@on(MARIADB, POSTGRES, PGLITE)
def test_an_interval_can_be_subtracted_from_a_parameter(database):
    sql = FIND + "id = 1 AND ? - INTERVAL '1' DAY = ?"
    assert rows(database, sql, datetime(2026, 3, 4), datetime(2026, 3, 3)) == [(1,)]
