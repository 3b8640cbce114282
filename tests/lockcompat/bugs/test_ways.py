"""The comparison of nine database techniques, and the timed scenarios that accompany it."""

import pytest

from lockcompat.bugs.calling import ready_at_ms, run
from lockcompat.bugs.nightly_report import nights
from lockcompat.bugs.ways import WAYS, SideBySide, nine_ways, ways
from lockcompat.stores.busy_timeout import ALL_OF_IT, AT_ONCE, locked_out
from lockcourse.bugs.cases.mariadb import count_lost_updates, read_before_lock_worker
from locklab import LabkitError
from locklab.servers import databases
from locklab.stores import postgres

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def lines():
    return {line.name: line for line in nine_ways().lines}


def test_check_then_act_fails_and_every_technique_holds(lines):
    gap, *others = lines.values()
    assert (gap.exploration.violating, gap.exploration.schedules) == (4, 6)
    assert {line.name for line in others} == set(ways("SQLite"))
    assert all(line.exploration.verdict == "holds within bounds" for line in others)


def test_every_technique_is_exercised_under_contention(lines):
    """In some schedule, a worker is rejected, waits or retries."""
    assert all(any(line.event_counts.values()) for line in list(lines.values())[1:])


def test_techniques_are_sorted_by_statement_count(lines):
    assert [lines[name].statements for name in lines][1:] == [1, 1, 2, 2, 4, 4, 4]
    assert lines["a transaction"].event_counts == {"refused": 0, "repeated": 0, "waited": 6}


def test_the_readers_ranking_is_shown_in_an_extra_column():
    mine = sorted(WAYS)
    table = str(nine_ways(mine)).splitlines()
    assert table[0].endswith("yours")
    assert next(row for row in table if row.startswith("a version")).endswith(
        f" {mine.index('a version') + 1}."
    )


def test_an_incomplete_ranking_is_rejected():
    with pytest.raises(LabkitError, match="each technique once: a unique key, a condition in"):
        nine_ways(["a unique key"])


def test_a_lease_reduces_duplicate_work_but_is_not_needed_for_correctness():
    without, with_one = nights(lease=False), nights(lease=True)
    assert all(night.right for night in [*without, *with_one])
    assert all(night.made == 2 for night in without)
    assert 0 < sum(night.made == 2 for night in with_one) < 30


def test_a_slow_call_inside_a_transaction_makes_others_wait():
    assert ready_at_ms(inside=True) == {"A": 2_000, "B": 2_000, "C": 2_000}
    assert ready_at_ms(inside=False) == {"A": 2_000, "B": 0, "C": 0}


def test_sqlite_does_not_wait_for_a_writer_once_it_has_read():
    assert locked_out("BEGIN", timeout_s=60) == f"database is locked, {AT_ONCE}"
    assert locked_out("BEGIN IMMEDIATE", timeout_s=0.2) == f"database is locked, {ALL_OF_IT}"


# -- on PostgreSQL --------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def on_postgres():
    if not databases():
        pytest.skip("the nine ways on PostgreSQL: no server")
    return {line.name: line for line in nine_ways(engine="PostgreSQL").lines}


@pytest.mark.server
def test_on_postgresql_only_a_plain_transaction_fails(on_postgres):
    assert set(on_postgres) == {*WAYS, "(look, then pay)"}
    broken = {name for name, line in on_postgres.items() if line.exploration.violating}
    assert broken == {"(look, then pay)", "a transaction"}
    assert all(any(on_postgres[name].event_counts.values()) for name in WAYS)


@pytest.mark.server
def test_lock_free_techniques_behave_alike_on_sqlite_and_postgresql(on_postgres, lines):
    for name in ("a unique key", "a condition in the statement", "a version"):
        one, other = on_postgres[name], lines[name]
        assert (one.statements, one.exploration.schedules, one.event_counts) == (
            other.statements,
            other.exploration.schedules,
            other.event_counts,
        )


@pytest.mark.server
def test_on_postgresql_a_slow_call_blocks_one_row_until_the_timeout(on_postgres):
    assert ready_at_ms(inside=True, engine=postgres) == {"A": 2_000, "B": 0, "C": 2_000}
    limited = run(inside=True, engine=postgres, idle_in_transaction_session_timeout_ms=1_000)
    *_, freed, _, told = limited.steps
    assert (freed.at_ms, freed.notes[-1]) == (1_000, "C returned")
    assert "IdleInTransactionSessionTimeout" in told.notes[-1]


def test_an_unknown_database_lists_the_choices():
    with pytest.raises(LabkitError, match='database "Oracle". Choose from: SQLite, PostgreSQL'):
        nine_ways(engine="Oracle")


@pytest.mark.repeat
@pytest.mark.needs("mariadb")
def test_on_mariadb_every_technique_is_exercised_under_contention():
    gap, *others = nine_ways(engine="MariaDB").lines
    assert (gap.exploration.violating, gap.exploration.schedules) == (4, 6)
    assert len(others) == 9
    assert all(any(line.event_counts.values()) for line in others)


@pytest.mark.repeat
def test_side_by_side_shows_the_other_databases_when_mariadb_is_missing(monkeypatch):
    monkeypatch.setattr("locklab.stores.mysql.installation.choose", lambda product: None)
    comparison = SideBySide()
    assert str(comparison).splitlines()[0].split() == ["SQLite", "PostgreSQL"]
    assert "The MariaDB column is missing." in str(comparison)
    assert comparison.counts["a transaction"]["PostgreSQL"].violating


@pytest.mark.repeat
@pytest.mark.needs("mariadb")
def test_three_databases_side_by_side():
    counts = SideBySide().counts
    broken = {
        (name, engine)
        for name, found in counts.items()
        for engine in found
        if found[engine].violating
    }
    gap = "(look, then pay)"
    assert broken == {
        (gap, "SQLite"),
        (gap, "PostgreSQL"),
        (gap, "MariaDB"),
        ("a transaction", "PostgreSQL"),
        ("a transaction", "MariaDB"),
    }
    assert len(counts) == 10


@pytest.mark.needs("mariadb")
def test_a_lock_does_not_refresh_a_mariadb_snapshot():
    assert [*count_lost_updates(read_before_lock_worker()).values()] == [
        "134 of 148",
        "0 of 148",
        "0 of 148",
        "0 of 8",
    ]
