"""Overlapping statements on MariaDB are either explored or reported as undecided, with a reason."""

import pytest

from locklab import explore
from locklab.stores import mariadb
from tests.locklab.stores.plain_mariadb import PlainMariaDB

SEATS = (
    "CREATE TABLE seat (nr INTEGER PRIMARY KEY, price INTEGER)",
    "INSERT INTO seat VALUES (1, 9), (2, 10)",
)
JOBS = (
    "CREATE TABLE job (id INTEGER PRIMARY KEY, state VARCHAR(9), owner VARCHAR(9), KEY (state))",
    "INSERT INTO job VALUES (1, 'free', ''), (2, 'free', ''), (3, 'free', '')",
)
PARTITIONED_SEATS = (f"{SEATS[0]} PARTITION BY HASH (nr) PARTITIONS 2", SEATS[1])
NEWEST, DEFAULT = "READ COMMITTED", "REPEATABLE READ"
TAKE = "UPDATE job SET state = 'done' WHERE state = 'free' LIMIT 1"
ADD = "INSERT INTO seat SELECT 5, 5 WHERE NOT EXISTS (SELECT 1 FROM seat WHERE nr = 5)"
CHEAPER = "UPDATE seat SET price = price - 1 WHERE price = 10"


def saying(program):
    """Says these statements, and returns what it is told; errors by their number."""

    def worker(me):
        replies = []
        for sql in program.split("; "):
            try:
                replies.append(me.shared.db.execute(sql).rowcount)
            except me.shared.db.Error as error:
                replies.append(error.args[0])
        return replies

    return worker


def explored(tables, level, one, other):
    ends = []

    def note(lab):
        ends.append((lab.returned["A"], lab.returned["B"]))

    setup = lambda lab: setattr(lab.shared, "db", mariadb(*tables, isolation=level))  # noqa: E731
    workers = {"A": saying(one), "B": saying(other)}
    return explore(workers, check=note, setup=setup, pauses=0), ends


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("tables", "level", "one", "other"),
    [
        (SEATS, NEWEST, *["UPDATE seat SET price = 0 WHERE nr = 1 AND price > 0"] * 2),
        (
            SEATS,
            NEWEST,
            "BEGIN; SELECT * FROM seat WHERE nr = 1 FOR UPDATE; "
            "UPDATE seat SET price = 0 WHERE nr = 2; COMMIT",
            "DELETE FROM seat WHERE nr = 2",
        ),
        # A scan sees a change to a single row entirely or not at all.
        (SEATS, NEWEST, "UPDATE seat SET price = 10 WHERE nr = 1", CHEAPER),
        (
            SEATS,
            NEWEST,
            "BEGIN; UPDATE seat SET price = 1 WHERE nr = 1; "
            "UPDATE seat SET price = 10 WHERE nr = 1; COMMIT",
            CHEAPER,
        ),
        # Both statements scan the table in the same order.
        (SEATS, DEFAULT, "UPDATE seat SET price = price + 1", CHEAPER),
        (SEATS, DEFAULT, "SELECT nr FROM seat ORDER BY nr FOR UPDATE", CHEAPER),
        (PARTITIONED_SEATS, DEFAULT, "UPDATE seat SET price = price + 1", CHEAPER),
        (JOBS, DEFAULT, *["UPDATE job SET owner = 'me' WHERE id = 1 AND owner = ''"] * 2),
        (JOBS, DEFAULT, *["INSERT IGNORE INTO job VALUES (4, 'free', '')"] * 2),
        (
            JOBS,
            DEFAULT,
            *[
                "BEGIN; SELECT id FROM job WHERE state = 'free' LIMIT 1 FOR UPDATE "
                "SKIP LOCKED; UPDATE job SET owner = 'me' WHERE id = 1; COMMIT"
            ]
            * 2,
        ),
    ],
)
def test_ordinary_statements_are_decided(tables, level, one, other):
    found, _ = explored(tables, level, one, other)
    assert found.verdict == "holds within bounds", found.undecided


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("tables", "one", "other"),
    [
        (JOBS, TAKE, TAKE),  # both lock an entry of the index, then the row, then another entry
        (JOBS, "UPDATE job SET owner = 'me' WHERE state = 'free'", "DELETE FROM job WHERE id = 2"),
        pytest.param(
            SEATS,
            "UPDATE seat SET price = 0 WHERE nr = 1 AND (SELECT sum(price) FROM seat) > 9",
            "UPDATE seat SET price = 0 WHERE nr = 2 AND (SELECT sum(price) FROM seat) > 9",
            marks=pytest.mark.mariadb_only,
        ),
        (SEATS, "INSERT INTO seat VALUES (5, 0), (6, 0)", "INSERT INTO seat VALUES (6, 0), (5, 0)"),
        (PARTITIONED_SEATS, "SELECT nr FROM seat ORDER BY nr FOR UPDATE", CHEAPER),
        (PARTITIONED_SEATS, "SELECT nr FROM seat GROUP BY nr FOR UPDATE", CHEAPER),
    ],
)
def test_a_deadlock_that_no_schedule_shows_is_reported(tables, one, other):
    found, _ = explored(tables, DEFAULT, one, other)
    assert found.verdict == "undecided"
    assert found.undecided.startswith(f'"{one}" of A and "{other}" of B can overlap.')
    assert "error 1213" in str(found).splitlines()[0], "the cause comes first"


@pytest.mark.needs("mariadb")
def test_a_deadlock_between_different_statements_is_named_first():
    cleanup = "DELETE FROM job WHERE state = 'done'"
    program = f"{cleanup}; UPDATE job SET state = 'done' WHERE id = 1"
    found, _ = explored(JOBS, DEFAULT, program, program)
    assert cleanup in found.undecided and "UPDATE job" in found.undecided
    assert "call your own code directly" in found.undecided


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(("look", "then"), [("NOWAIT", "then fails"), ("SKIP LOCKED", "skips it")])
def test_a_briefly_locked_row_is_reported(look, then):
    one = f"SELECT nr FROM seat WHERE nr = 1 FOR UPDATE {look}"
    found, _ = explored(SEATS, DEFAULT, one, "UPDATE seat SET price = price + 1 WHERE nr = 1")
    assert then in found.undecided


@pytest.mark.needs("mariadb")
def test_two_inserts_that_both_read_first_deadlock():
    """These statements can be paused between the read and the write, so the race is explored."""
    found, ends = explored(SEATS, DEFAULT, ADD, ADD)
    assert (found.verdict, found.schedules) == ("holds within bounds", 6)
    assert ([1213], [1]) in ends and ([1], [1213]) in ends


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "other",
    [
        "UPDATE seat SET price = price + 1 WHERE price < 99",
        "UPDATE seat SET price = 10 WHERE nr = 1; UPDATE seat SET price = 11 WHERE nr = 2",
        "BEGIN; UPDATE seat SET price = 10 WHERE nr = 1; UPDATE seat SET price = 11 WHERE nr = 2; "
        "COMMIT",
        pytest.param(
            "UPDATE seat SET price = 10 WHERE nr = (SELECT min(nr) FROM seat WHERE price < 10)",
            marks=pytest.mark.mariadb_only,
        ),
    ],
)
def test_a_read_committed_scan_that_overlaps_two_changes_is_undecided(other):
    found, _ = explored(SEATS, NEWEST, CHEAPER, other)
    assert found.verdict == "undecided"
    assert f'"{CHEAPER}" of A scans the table row by row.' in found.undecided


@pytest.mark.needs("mariadb")
def test_a_real_server_misses_both_rows_during_a_concurrent_update():
    """One row costs 10 before the update and the other after it, but the scan matches neither."""
    with PlainMariaDB(SEATS, NEWEST) as plain:
        for who, sql in (
            ("A", "BEGIN"),
            ("A", "UPDATE seat SET price = price + 1"),
            ("B", CHEAPER),
            ("A", "COMMIT"),
        ):
            plain.say(who, sql)
        assert plain.replies() == {"A": [0, 2, 0], "B": [0]}
