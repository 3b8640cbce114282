"""A diagnosis needs evidence in the schedule, and a worker that follows its advice passes."""

from contextlib import suppress
from functools import partial

import pytest

from locklab import correct_lock, explore, replay, serializable, serializable_outcome
from locklab.command.report.advice import Advice, Cause
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.locks import CAUSES
from locklab.stores import mariadb, postgres, sqlite
from tests.locklab.programs.test_anomalies import diagnosis_of
from tests.project.source import ROOT

FIND = "SELECT n FROM team WHERE id = 3"
CREATE = "INSERT INTO team VALUES (3, 0)"


def teams(database):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE team (id INT PRIMARY KEY, n INT)",
            "CREATE TABLE member (name CHAR(1) PRIMARY KEY, team INT, "
            "FOREIGN KEY (team) REFERENCES team (id))",
            "INSERT INTO team VALUES (1, 0), (2, 0)",
        )

    return setup


def passes(worker, database, **fix):
    fixed = partial(worker, **fix)
    result = explore(fixed, setup=teams(database), check=serializable_outcome, pauses=0)
    return result.verdict == "holds within bounds"


def with_retry(me, worker):
    for _ in range(3):
        with suppress(Exception):
            return worker(me)
        me.shared.db.execute("ROLLBACK")
    raise RuntimeError("No attempts are left.")


def test_a_caught_duplicate_does_not_hide_a_lost_update():
    def score(me):
        sql = me.shared.db.execute
        if not sql(FIND).rows:
            with suppress(Exception):
                sql(CREATE)
        sql("UPDATE team SET n = ? WHERE id = 3", sql(f"{FIND} LIMIT 1").value + 1)

    found = diagnose(replay(score, "A B " * 4, setup=teams(sqlite), check=serializable_outcome))
    assert (found.anomaly, found.steps) == ("lost update", set(range(1, 9)))
    assert "(step 6) without seeing A's write (step 7)" in found.explanation


@pytest.mark.needs("mariadb")
def test_a_worker_that_fails_after_catching_a_duplicate_is_not_told_to_catch_it():
    def find_or_create(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        if not sql(FIND).rows:
            with suppress(Exception):
                sql(CREATE)
            [_] = sql(FIND).rows  # The snapshot hides the other worker's row.
        sql("COMMIT")

    found, shown = diagnosis_of(find_or_create, setup=teams(mariadb))
    assert (found.advice, shown.count(FIND)) == (Advice.CHECKLIST, 4)


@pytest.mark.slow
@pytest.mark.needs("postgresql")
@pytest.mark.parametrize("joins_first", [False, True])
def test_an_aborted_transaction(joins_first):
    def join(me, clause="", has_savepoint=False):
        sql, insert = me.shared.db.execute, f"INSERT INTO member VALUES ('{me.name}', 1)"
        sql("BEGIN")
        if joins_first:
            sql(insert)
        if not sql(FIND).rows:
            if has_savepoint:
                sql("SAVEPOINT s")
            try:
                sql(f"{CREATE} {clause}")
            except Exception:
                if has_savepoint:
                    sql("ROLLBACK TO s")
        if not joins_first:
            sql(insert)
        sql("COMMIT")

    found, _ = diagnosis_of(join, setup=teams(postgres))
    assert (found.anomaly, found.advice) == ("aborted transaction", Advice.ON_CONFLICT)
    fix = {"has_savepoint": True} if joins_first else {"clause": "ON CONFLICT DO NOTHING"}
    assert passes(join, postgres, **fix)


@pytest.mark.needs("postgresql")
def test_a_release_before_the_commit_is_shown():
    def score(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        sql("SELECT pg_advisory_lock(1)")
        n = sql("SELECT n FROM team WHERE id = 1").value
        sql(f"UPDATE team SET n = {n + 1} WHERE id = 1")
        sql("SELECT pg_advisory_unlock(1)")
        sql("COMMIT")

    found, shown = diagnosis_of(score, setup=teams(postgres))
    assert {"SELECT pg_advisory_unlock(1)", "COMMIT"} <= set(shown)
    assert "before its write took effect" in found.misuse.problem


@pytest.mark.parametrize(("used", "anomaly"), [(0, "lost update"), (1, "check-then-act")])
def test_an_update_is_lost_only_if_the_second_read_is_not_used(used, anomaly):
    def spend(me):
        reads = [int(me.redis.get("n") or 0)]
        if not (used and reads[0]):
            reads.append(int(me.redis.mget("n")[0] or 0))
            me.redis.set("n", reads[used] + 1)

    found = diagnose(replay(spend, "A B B B A A", check=serializable))
    assert (found.anomaly, found.steps) == (anomaly, set(range(1, 7)))


def test_other_rows_and_the_middle_of_a_poll_stay_folded():
    def score(me):
        sql = me.shared.db.execute
        sql("UPDATE team SET n = n + 1 WHERE id > 1")
        reads = [sql("SELECT n FROM team WHERE id = 1").value for _ in range(3)]
        sql("UPDATE team SET n = ? WHERE id = 1", reads[-1] + 1)

    found = diagnose(replay(score, "A B " * 5, setup=teams(sqlite), check=serializable))
    assert found.steps == {3, 4, 7, 8, 9, 10}


@pytest.mark.needs("mariadb")
def test_a_deadlock_over_a_foreign_key():
    def join(me, locks_first=False):
        sql = me.shared.db.execute
        sql("BEGIN")
        if locks_first:
            sql("SELECT n FROM team WHERE id = 1 FOR UPDATE")
        sql(f"INSERT INTO member VALUES ('{me.name}', 1)")
        sql("UPDATE team SET n = n + 1 WHERE id = 1")
        sql("COMMIT")

    assert diagnosis_of(join, setup=teams(mariadb))[0].advice is Advice.LOCK_FIRST
    assert passes(join, mariadb, locks_first=True)


@pytest.mark.needs("mariadb")
def test_a_deadlock_over_a_gap_is_not_blamed_on_the_order():
    def create(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        if not sql(f"{FIND} FOR UPDATE").rows:
            sql(CREATE)
        sql("COMMIT")

    assert diagnosis_of(create, setup=teams(mariadb))[0].advice is Advice.RETRY
    assert passes(lambda me: with_retry(me, create), mariadb)


@pytest.mark.needs("postgresql")
def test_no_parent_lock_is_advised_at_repeatable_read():
    def join(me, level="REPEATABLE READ"):
        sql = me.shared.db.execute
        sql(f"BEGIN ISOLATION LEVEL {level}")
        if sql("SELECT count(*) FROM member").value == 0:
            sql(f"INSERT INTO member VALUES ('{me.name}', 1)")
        sql("COMMIT")

    assert diagnosis_of(join, setup=teams(postgres))[0].advice is Advice.SERIALIZABLE
    usual, _ = diagnosis_of(partial(join, level="READ COMMITTED"), setup=teams(postgres))
    assert usual.advice is Advice.PARENT_LOCK
    assert passes(lambda me: with_retry(me, partial(join, level="SERIALIZABLE")), postgres)


def test_a_worker_that_found_the_lock_free_was_not_refused():
    def count(me):
        if me.redis.set("lock", 1, nx=True, ex=9) if me.name == "A" else not me.redis.get("lock"):
            me.redis.set("n", int(me.redis.get("n") or 0) + 1)
            me.redis.delete("lock")

    found = diagnose(replay(count, "B B A A A A B B", check=serializable))
    assert found.anomaly == "lost update" and "did not get" not in found.lock


def test_the_chapter_is_that_of_the_cause():
    def sell(me):
        if me.redis.set("lock", me.name, nx=True, ex=9):
            me.redis.set("n", int(me.redis.get("n") or 0) + 1)
            me.redis.delete("lock")

    found = diagnose(replay(sell, "A A t B B B B A A", check=serializable))
    assert found.advice is Advice.ATOMIC_REDIS and "/03-" in found.closing_lines[-1]
    assert "/02-" in diagnose(explore(sell, check=correct_lock).counterexample.trace).chapter
    assert all((ROOT / cause.chapter(flaw)).is_file() for cause in Cause for flaw in CAUSES)
