"""Contents that share their initial rows must behave like a plain dict of all rows."""

from itertools import product

import pytest

from locklab.engine.model.contents import combine, differences, overlay
from locklab.engine.model.start_time import choose_start
from locklab.engine.model.timestamps import EPOCH_S, StoredDeadlines
from locklab.stores.rows import Table, row_contents
from locklab.stores.seed_rows import Baseline

ROWS = tuple((0, number, "2025-06-01 00:00:00") for number in range(300))


def versions(value="x"):
    """Return (layered, plain) contents after no change, an update, a delete, an insert and DDL."""
    table = Table("due jobs", ("id", "due_at"), (0,), (*ROWS, (0, 300, value)))
    baseline = Baseline([table])
    changed = [(*ROWS, (0, 300, None)), ROWS, (*table.rows, (0, 301, "2026-01-01 00:00:05"))]
    tables = [table, *(table._replace(rows=rows) for rows in changed), table._replace(name="old")]
    return [
        (
            combine([("db.", baseline.contents([baseline.share(version)]))]),
            {f"db.{name}": key for name, key in row_contents(version)},
        )
        for version in tables
    ]


def test_the_start_time_follows_the_latest_shared_row():
    dates = [*(f"2026-01-01 00:00:{second:02}" for second in range(60)), "2038-01-01 00:00:00"]
    rows = tuple(enumerate(dates * 2))
    baseline = Baseline([Table("log", ("created_at",), (), rows)])
    assert choose_start(baseline.contents(baseline.tables)) == EPOCH_S + 60


def test_layered_contents_have_all_rows_but_store_only_the_changes():
    pairs = versions()
    assert [len(overlay(layered)) for layered, _ in pairs] == [0, 1, 0, 1, 301]
    for layered, plain in pairs:
        assert (dict(layered), len(layered)) == (plain, len(plain))
    for (before, plain_before), (after, plain_after) in product(pairs, repeat=2):
        assert differences(before, after) == differences(plain_before, plain_after)


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    [
        "2026-01-01 00:01:00",
        "2025-12-31 23:59:50",
        "2025-12-31T23:00:00-02:00",
        f'{{"until":{EPOCH_S + 60}000}}',
        b"i:%d;" % (EPOCH_S + 60),
    ],
)
def test_timestamps_in_shared_rows_are_found(value):
    deadlines = StoredDeadlines(reads_clock=True, ages=(0, 30_000))

    def observed(contents):
        passed = deadlines.passed_deadlines(contents, 0, 10**7)
        latest, _ = max(deadlines.written(contents))
        return deadlines.next(contents, 0), passed, latest, choose_start(contents)

    pairs = versions(value)
    assert deadlines.next(pairs[0][0], 0)
    for layered, plain in pairs:
        assert observed(layered) == observed(plain)


def test_the_states_of_a_growing_table_share_the_entries_of_its_rows():
    def table(count):
        return Table("t", ("id", "text"), (0,), tuple((0, n, f"row {n}") for n in range(count)))

    baseline = Baseline([table(0)])
    before, after = (baseline.contents([table(count)]) for count in (200, 201))
    assert before["t 7"] is after["t 7"]
    assert differences(before, after) == ({}, {"t 200": after["t 200"]})
