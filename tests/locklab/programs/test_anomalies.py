"""A failure names its anomaly and a fix that fits, or else shows the reads and suggests nothing."""

import pytest

from locklab import explore, freed_after_crash, replay, serializable, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.stores import mariadb


def diagnosis_of(worker, check=serializable_outcome, **options):
    trace = explore(worker, check=check, pauses=0, first=True, **options).counterexample.trace
    found = diagnose(trace)
    return found, [step.command for step in trace.steps if step.number in found.steps]


def test_a_lost_update_whose_read_is_in_a_multi():
    def award(me):
        points, _ = me.redis.pipeline().get("points").get("level").execute()
        me.redis.pipeline().set("points", int(points or 0) + 10).expire("points", 60).execute()

    found, shown = diagnosis_of(award)
    assert (found.anomaly, found.advice) == ("lost update", Advice.READ_BEFORE_MULTI)
    assert shown.count("MULTI; GET points; GET level; EXEC") == 2


@pytest.mark.parametrize("check", [serializable, freed_after_crash])
def test_a_crash_before_the_ttl(check):
    def count(me):
        if me.redis.incr("hits") == 1:
            me.redis.expire("hits", 60)

    found = diagnose(replay(count, "A A! B", check=check))
    assert (found.anomaly, found.advice) == ("missing TTL", Advice.ATOMIC_TTL)
    assert found.steps >= {1, 2}


def test_a_key_that_never_gets_a_ttl_is_not_blamed_on_the_crash():
    def count(me):
        me.redis.incr("hits")
        me.redis.get("other")

    assert not diagnose(replay(count, "A A! B B", check=freed_after_crash)).anomaly


def test_an_unnamed_failure_shows_both_outdated_reads():
    def leave(me):
        if not me.redis.get("away:B" if me.name == "A" else "away:A"):
            me.redis.set(f"away:{me.name}", 1)
            me.redis.incr("absent")

    found, shown = diagnosis_of(
        leave, lambda lab: "absent is 2" if lab.redis.get("absent") == "2" else None
    )
    assert (found.anomaly, found.advice) == ("", Advice.CHECKLIST)
    assert {"GET away:A", "GET away:B"} <= set(shown)


def kitchen(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE ticket (id INT PRIMARY KEY, ready INT)",
        "CREATE TABLE dish (id INT PRIMARY KEY, ticket INT, ready INT)",
        "INSERT INTO ticket VALUES (1, 0)",
        "INSERT INTO dish VALUES (1, 1, 0), (2, 1, 0)",
    )


def cook(locks_ticket):
    def worker(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        if locks_ticket:
            sql("SELECT id FROM ticket WHERE id = 1 FOR UPDATE")
        sql(f"UPDATE dish SET ready = 1 WHERE id = {1 if me.name == 'A' else 2}")
        if all(ready for (ready,) in sql("SELECT ready FROM dish WHERE ticket = 1").rows):
            sql("UPDATE ticket SET ready = 1 WHERE id = 1")
        sql("COMMIT")

    return worker


@pytest.mark.needs("mariadb")
def test_write_skew_with_the_reads_after_the_writes():
    found, shown = diagnosis_of(cook(locks_ticket=False), setup=kitchen)
    assert (found.anomaly, found.advice) == ("write skew", Advice.PARENT_LOCK)
    assert sum("SELECT ready" in command for command in shown) == 2
    fixed = explore(cook(locks_ticket=True), setup=kitchen, check=serializable_outcome, pauses=0)
    assert fixed.verdict == "holds within bounds"


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("rows", "advice"),
    [
        ({"A": (1, 1), "B": (1, 1)}, Advice.EXCLUSIVE_LOCK),
        ({"A": (1, 2), "B": (2, 1)}, Advice.DEADLOCK_RETRY),  # FOR UPDATE would deadlock too.
    ],
)
def test_a_deadlock_after_a_shared_lock(rows, advice):
    def worker(me):
        sql, (read, written) = me.shared.db.execute, rows[me.name]
        sql("BEGIN")
        sql(f"SELECT ready FROM dish WHERE id = {read} LOCK IN SHARE MODE")
        sql(f"UPDATE dish SET ready = ready + 1 WHERE id = {written}")
        sql("COMMIT")

    found, _ = diagnosis_of(worker, setup=kitchen)
    assert (found.anomaly, found.advice) == ("deadlock", advice)


def test_a_duplicate_number_is_not_called_missing_work():
    def invoice(me):
        number = me.redis.get("next")
        me.redis.incr("next")
        return f"invoice {number}"

    result = explore(
        invoice, setup=lambda lab: lab.redis.set("next", 12), check=serializable_outcome
    )
    assert result.counterexample.reason.startswith("workers A and B both returned 'invoice 12', ")
