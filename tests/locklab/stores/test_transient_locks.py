"""Which rows SKIP LOCKED and NOWAIT can miss while an autocommit statement briefly locks them."""

import pytest

from locklab.sql import POSTGRESQL, parse
from locklab.stores.rows import Table
from locklab.stores.sql_commands import BoundStatement
from locklab.stores.transient_locks import may_skip_row, nowait_may_fail

JOBS = Table(
    "job",
    ("id", "state", "owner", "until"),
    (0,),
    ((1, 1, "free", None, 100), (2, 2, "taken", "A", 200)),
)
FREE = "SELECT id FROM job WHERE state = 'free' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
CLAIM = (
    "UPDATE job SET owner = 'B' WHERE id = (SELECT id FROM job WHERE owner IS NULL LIMIT 1 "
    "FOR UPDATE SKIP LOCKED) RETURNING id"
)


def bound(sql):
    return BoundStatement(parse(sql, POSTGRESQL))


@pytest.mark.parametrize(
    ("looks", "writes"),
    [
        (FREE, "UPDATE job SET state = 'taken' WHERE id = 1"),  # as if the SELECT ran second
        (FREE, "UPDATE job SET until = 300 WHERE id = 2 AND owner = 'A'"),  # another row
        (FREE, "UPDATE job SET state = 'free' WHERE state = 'taken'"),  # as if the SELECT ran first
        (FREE, "DELETE FROM job WHERE id = 1"),
        (CLAIM, CLAIM),
        (FREE.replace("state = 'free'", "until < 150"), "UPDATE job SET until = 300 WHERE id = 1"),
    ],
)
def test_a_skip_that_a_serial_order_explains_is_not_reported(looks, writes):
    assert not may_skip_row(bound(looks), bound(writes), JOBS)


@pytest.mark.parametrize(
    ("looks", "writes"),
    [
        (FREE, "UPDATE job SET until = until + 1 WHERE id = 1"),
        (FREE, "UPDATE job SET state = lower(state)"),
        (FREE, "SELECT * FROM job WHERE id = 1 FOR UPDATE"),
        (FREE.replace("'free'", "'free' OR id < 5"), "UPDATE job SET state = 'b' WHERE id = 1"),
        (CLAIM, "UPDATE job SET state = 'owner = 1' WHERE owner IS NULL"),
    ],
)
def test_a_row_that_matches_before_and_after_a_write_may_be_skipped(looks, writes):
    assert may_skip_row(bound(looks), bound(writes), JOBS)


def test_a_scan_also_locks_rows_that_it_does_not_change():
    writes = "UPDATE job SET until = 300 WHERE owner = 'A'"
    assert not may_skip_row(bound(FREE), bound(writes), JOBS)
    assert may_skip_row(bound(FREE), bound(writes), JOBS, scans=True)


def test_nowait_may_fail_only_on_a_row_that_both_statements_lock():
    looks = "SELECT * FROM job WHERE id = 1 FOR UPDATE NOWAIT"
    assert nowait_may_fail(bound(looks), bound("DELETE FROM job WHERE state = 'free'"), JOBS)
    assert not nowait_may_fail(bound(looks), bound("DELETE FROM job WHERE id = 2"), JOBS)


@pytest.mark.parametrize(
    ("stored", "condition", "expected"),
    [
        ("a", "< 'B'", True),
        ("café", "= 'cafe'", True),
        ("a", "= 'A '", True),
        ("a", "= 'b'", False),
        ("2026-01-01 10:00:00.1", "< '2026-01-01 10:00:00.2'", True),
        ("2026-01-01 10:00:00+00", "> '2026-01-01 11:00:00+02'", True),
        ("2026-01-01 10:00:01+00", "< '2026-01-01T10:00:00.000'", False),
    ],
)
def test_strings_and_timestamps_are_compared_conservatively(stored, condition, expected):
    table = Table("job", ("id", "due"), (0,), ((1, 1, stored),))
    reader = bound(f"SELECT id FROM job WHERE due {condition} FOR UPDATE NOWAIT")
    assert nowait_may_fail(reader, bound("DELETE FROM job"), table) == expected
