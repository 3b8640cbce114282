"""A report names an ignored row count, a repeat or an unatomic lock, but not their look-alikes."""

from functools import partial

import pytest

from locklab import explore, one_effect_per_key, replay, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.stores import mariadb, sqlite
from locklab.web.responses.response import Response

HOLDS = "holds within bounds"


def shop(lab, database=sqlite):
    lab.shared.db = database(
        "CREATE TABLE counter (id INT PRIMARY KEY, n INT, seen INT)",
        "CREATE TABLE quotes (number INT)",
        "CREATE TABLE events (id INT PRIMARY KEY)",
        "INSERT INTO counter VALUES (1, 41, 0)",
    )


def search(worker, check=serializable_outcome, setup=shop):
    return explore(worker, setup=setup, check=check, pauses=0)


def diagnosis_of(worker, schedule, check=serializable_outcome):
    trace = replay(worker, schedule, setup=shop, check=check)
    assert trace.broken
    return diagnose(trace)


def quote(me, if_refused=None):
    sql = me.shared.db.execute
    n = sql("SELECT n FROM counter WHERE id = 1").value
    changed = sql("UPDATE counter SET n = ? WHERE id = 1 AND n = ?", n + 1, n).rowcount
    if if_refused and not changed:
        return if_refused(me)
    sql("INSERT INTO quotes VALUES (?)", n)


def test_an_ignored_row_count_is_named_and_its_fix_passes():
    found = diagnosis_of(quote, "A B A A B B")
    assert found.advice is Advice.CHECK_ROW_COUNT
    assert found.explanation == (
        "B's conditional UPDATE (step 5) matched no row, because A had changed it (step 3). "
        "B carried on as if it had succeeded (step 6)."
    )
    assert search(partial(quote, if_refused=lambda me: "conflict")).verdict == HOLDS


def test_a_worker_that_reacts_to_the_row_count_has_not_ignored_it():
    def note_failure(me):
        me.shared.db.execute("INSERT INTO quotes VALUES (?)", 0)

    assert not diagnosis_of(partial(quote, if_refused=note_failure), "A B A A B B").anomaly


@pytest.mark.parametrize("reads_first", [False, True])
def test_an_update_that_harmlessly_changes_no_row_is_not_blamed(reads_first):
    def worker(me):
        sql = me.shared.db.execute
        if not (reads_first and sql("SELECT seen FROM counter WHERE id = 1").value):
            sql("UPDATE counter SET seen = 1 WHERE id = 1 AND seen = 0")
        sql("UPDATE counter SET n = n * 2 WHERE id = 1")
        sql("UPDATE counter SET n = n + 1 WHERE id = 1")

    assert diagnosis_of(worker, "A B " * (3 + reads_first)).anomaly != "ignored result"


def test_an_ignored_row_count_comes_before_a_race_in_the_work_that_follows():
    def worker(me):
        sql = me.shared.db.execute
        if not sql("SELECT seen FROM counter WHERE id = 1").value:
            sql("SELECT COUNT(*) FROM quotes")
            sql("UPDATE counter SET seen = 1 WHERE id = 1 AND seen = 0")
            sql("INSERT INTO quotes VALUES (1)")

    assert diagnosis_of(worker, "A B " * 4).anomaly == "ignored result"


def test_an_ignored_row_count_explains_a_repeated_effect():
    def worker(me):
        me.shared.db.execute("DELETE FROM counter WHERE id = 1")
        me.event("effect", key="voucher")

    assert diagnosis_of(worker, "A B", one_effect_per_key).anomaly == "ignored result"


@pytest.mark.parametrize("has_lock", [False, True])
def test_a_repeat_without_a_race_is_named_and_its_fix_passes(has_lock):
    def hook(me, records=False):
        if has_lock and not me.redis.set("lock", me.name, nx=True, ex=60):
            return
        if not records or me.shared.db.execute("INSERT OR IGNORE INTO events VALUES (1)").rowcount:
            me.event("effect", key="reply") if has_lock else me.redis.rpush("inbox", "m")
            me.redis.delete("lock") if has_lock else me.event("effect", key="reply")

    found = diagnose(search(hook, one_effect_per_key).counterexample.trace)
    assert found.advice is Advice.RECORDED_EVENT
    assert "not a race, and no lock can prevent it" in found.explanation
    assert ("already released" in found.explanation) is has_lock
    assert search(partial(hook, records=True), one_effect_per_key).verdict == HOLDS


def test_a_repeat_that_needs_an_overlap_is_not_called_a_second_delivery():
    def pay(me):
        if not me.redis.get("paid"):
            me.event("effect", key="order")
            me.redis.set("paid", 1)

    assert diagnosis_of(pay, "A B", one_effect_per_key).anomaly != "repeated run"


@pytest.mark.parametrize("is_cache", [False, True])
def test_a_lock_that_is_checked_and_then_set_is_mentioned(is_cache):
    def worker(me):
        sql = me.shared.db.execute
        n = sql("SELECT n FROM counter WHERE id = 1").value
        if not me.redis.get("k"):
            me.redis.set("k", sql("SELECT 1").value if is_cache else 1, ex=60)
            sql("UPDATE counter SET n = ? WHERE id = 1", n + 1)
            me.redis.delete("k")

    found = diagnosis_of(worker, "B B" + " A" * (5 + is_cache) + " B" * (3 + is_cache))
    assert found.anomaly == "lost update" and not found.misuse
    assert ('"k" is not atomic' in found.lock and {2, 4, 5, 8} <= found.steps) is not is_cache


@pytest.mark.parametrize("loser", "AB")
def test_a_doubt_quotes_the_response_that_no_serial_run_has(loser):
    def hook(me):
        if not me.redis.set("lock", me.name, nx=True, ex=60):
            return Response.of(200, [], b"Busy")
        is_first = me.redis.set("paid", 1, nx=True)
        me.redis.delete("lock")
        return Response.of(200, [], b"Paid now" if is_first else b"Paid before")

    schedule = "A B A A" if loser == "B" else "B A B B"
    doubt = replay(hook, schedule, check=serializable_outcome).doubt
    assert f"worker {loser} got 200 with 'Busy'" in str(doubt)


@pytest.mark.parametrize("has_other_work", [False, True])
def test_a_reader_that_fills_a_cache_must_not_return_half_of_it(has_other_work):
    def worker(me):
        if me.name == "B":
            me.redis.delete("currency", "theme")
        elif currency := me.redis.get("currency"):
            return currency, me.redis.get("theme")
        else:
            me.redis.mset({"currency": "EUR", "theme": "dark"})
            if has_other_work:
                me.redis.rpush("jobs", "rebuild")
            return "defaults"

    def setup(lab):
        lab.redis.mset({"currency": "EUR", "theme": "dark"})

    trace = replay(worker, "A B A", setup=setup, check=serializable_outcome)
    assert (bool(trace.broken), bool(trace.doubt)) == (not has_other_work, has_other_work)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "index, condition, expected",
    [
        ("KEY", "day = 2", "The code may be correct, because they select different values of day"),
        ("KEY", "day > 0", "Make both lock the same row first"),
        ("UNIQUE", "day = 2", None),
    ],
)
def test_locking_reads_of_different_values_need_no_common_row(index, condition, expected):
    def setup(lab):
        lab.shared.db = mariadb(
            f"CREATE TABLE scores (id INT PRIMARY KEY, day INT, {index} (day))",
            "INSERT INTO scores VALUES (1, 1), (2, 2), (3, 3)",
        )

    def worker(me):
        where = "day = 1" if me.name == "A" else condition
        me.shared.db.execute(f"SELECT id FROM scores WHERE {where} FOR UPDATE")
        me.redis.incr("runs")

    result = search(worker, setup=setup)
    assert expected in " ".join(str(result).split()) if expected else result.verdict == HOLDS
