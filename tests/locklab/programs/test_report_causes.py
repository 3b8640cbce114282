"""A report's first lines name the cause, and not a step that only resembles it."""

import time
from dataclasses import replace

import pytest

from locklab import correct_lock, explore, replay, serializable, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.folding import essential_steps
from locklab.command.report.races import operations
from locklab.command.result import render_replay
from locklab.engine.invariants.locks.findings import Flaw
from locklab.stores import mariadb
from locklab.web.responses.response import Response
from tests.locklab.engine.invariants.locks.workers import acquire, release, wait

pytestmark = pytest.mark.slow


def mistake_of(take, free=lambda me: None):
    def worker(me):
        if not me.redis.llen("messages") and take(me):
            me.redis.rpush("messages", "m")
            free(me)

    return explore(worker, check=correct_lock).counterexample.trace.broken


def test_a_repeat_after_a_kept_key_expired_names_the_stall():
    mistake = mistake_of(acquire)
    assert mistake.startswith("a worker stalled until k had expired (TTL 60 s)")
    assert "release" not in mistake.fix


def test_waiting_for_a_kept_key_is_no_stall():
    mistake = mistake_of(lambda me: acquire(me) or time.sleep(61) or acquire(me))
    assert mistake.flaw is Flaw.NO_SECOND_CHECK


@pytest.mark.parametrize(
    "take, flaw",
    [
        (lambda me: me.redis.set("k", 1, ex=60), Flaw.NOT_ATOMIC),
        (lambda me: not me.redis.set("k", 1, ex=60, get=True), Flaw.NO_SECOND_CHECK),
        (acquire, Flaw.NO_SECOND_CHECK),
    ],
    ids=["SET", "SET GET", "SET NX"],
)
def test_an_unconditional_acquisition_is_named_before_the_second_check(take, flaw):
    def worker(me):
        if not (me.redis.get("k") or me.redis.llen("messages")) and take(me):
            me.redis.rpush("messages", "m")
            me.redis.delete("k")

    assert replay(worker, "B B A A A A A B B B", check=correct_lock).broken.flaw is flaw


@pytest.mark.parametrize(
    "take, schedule, explanation",
    [
        (
            acquire,
            "A A B B A A",
            'B did not get "k" (step 4), because A held it (step 2). B then failed.',
        ),
        (wait, "A A B B A A t B B B", ""),
    ],
    ids=["refused", "acquired later"],
)
def test_a_failure_is_blamed_on_a_lock_that_stayed_busy(take, schedule, explanation):
    def worker(me):
        tag = me.redis.hget("tags", "php")
        if not tag and take(me):
            tag = me.redis.hsetnx("tags", "php", "PHP")
            release(me)
        return Response(200 if tag else 500)

    trace = replay(worker, schedule, check=serializable_outcome)
    trace = replace(trace, broken=trace.broken or "worker B got 500")
    assert diagnose(trace).explanation == explanation


def purse(lab):
    lab.redis.set("balance", 100)
    lab.shared.db = mariadb(
        "CREATE TABLE purse (id INT PRIMARY KEY, n INT)", "INSERT INTO purse VALUES (1, 100)"
    )


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "clear, fill, options", [("DEL", "SET", []), ("DEL", "SET", ["NX"]), ("UNLINK", "MSET", [])]
)
def test_the_commit_that_a_read_missed_is_named_and_never_folded(clear, fill, options):
    def save(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("UPDATE purse SET n = 70 WHERE id = 1")
        me.redis.execute_command(clear, "balance")
        me.shared.db.execute("COMMIT")

    def show(me):
        if not me.redis.get("balance"):
            balance = me.shared.db.execute("SELECT n FROM purse").rows[0][0]
            me.redis.execute_command(fill, "balance", balance, *options)

    trace = replay({"A": save, "B": show}, "A A A B B B A", setup=purse, check=serializable)
    opening = " ".join(render_replay(trace).report.failure.summary)
    assert f"after A's {clear} balance (step 3) but before A's COMMIT (step 7)" in opening
    assert opening.startswith('Stale cache entry: A cleared "balance" (step 3)')
    assert essential_steps(trace, operations(trace), [], {2, 5}) == {7}


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "before, is_outside", [([], True), (["BEGIN"], False), (["BEGIN", "COMMIT"], True)]
)
def test_a_row_lock_outside_a_transaction_is_named(before, is_outside):
    def worker(me):
        for statement in before:
            me.shared.db.execute(statement)
        [(n,)] = me.shared.db.execute("SELECT n FROM purse WHERE id = 1 FOR UPDATE").rows
        me.shared.db.execute("COMMIT")
        me.shared.db.execute(f"UPDATE purse SET n = {n - 30} WHERE id = 1")

    diagnosis = diagnose(explore(worker, setup=purse, check=serializable).counterexample.trace)
    assert diagnosis.anomaly == "lost update"
    assert ("ran outside a transaction" in diagnosis.explanation) is is_outside


def saving_session(me, work=lambda: None):
    session = me.redis.get("session:1") or ""
    work()
    me.redis.set("session:1", session + me.name, ex=60)
    return Response(200)


def test_a_repeated_effect_is_not_blamed_on_a_shared_session():
    def worker(me):
        def rent():
            if not me.redis.get("rented"):
                me.event("effect", key="rent")
                me.redis.set("rented", 1)

        return saving_session(me, rent)

    found = diagnose(replay(worker, "A B A B A B A B", check=serializable_outcome))
    assert found.explanation.startswith('B read "rented"')
    assert found.divergence.step == 4


def test_a_session_is_blamed_if_nothing_else_was_raced_for():
    def worker(me):
        if not me.redis.get("session:1"):
            me.event("effect", key="rent")
            me.redis.set("session:1", "rented", ex=60)

    found = diagnose(replay(worker, "A B A B", check=serializable_outcome))
    assert found.explanation.startswith('B read "session:1"')


@pytest.mark.parametrize("is_request", [True, False])
def test_a_lost_session_gets_the_frameworks_lock(is_request):
    def worker(me):
        response = saving_session(me, lambda: me.redis.set("seen", me.redis.get("seen") or 1))
        return response if is_request else None

    found = diagnose(replay(worker, "A B A B A B A B", check=serializable_outcome))
    assert found.anomaly == "lost update"
    assert found.advice is (Advice.SESSION_LOCK if is_request else Advice.CHECKLIST)


@pytest.mark.parametrize(
    ("looks_first", "cleared", "anomaly"),
    [(True, "page", "stale cache entry"), (False, "page", ""), (True, "other", "")],
)
def test_a_stale_entry_without_a_ttl_is_named(looks_first, cleared, anomaly):
    def change(me):
        me.redis.set("price", 20)
        me.redis.delete(cleared)

    def show(me):
        if not me.redis.get("page" if looks_first else "paused"):
            me.redis.set("page", f"Price: {me.redis.get('price')}")

    trace = replay({"A": change, "B": show}, "B B A A B", check=lambda lab: "page is wrong")
    assert diagnose(trace).anomaly == anomaly


def test_a_race_for_a_throttle_does_not_hide_the_session():
    def worker(me):
        is_new = not me.redis.get("session:1")
        me.redis.get("hits")
        me.redis.set("hits:timer", 1, nx=True, ex=60)
        me.redis.incr("hits")
        if is_new:
            me.event("effect", key="rent")
            me.redis.set("session:1", "rented", ex=60)
        return Response(200)

    found = diagnose(replay(worker, "A B" + " A B" * 4, check=serializable_outcome))
    assert '"session:1"' in found.explanation and found.advice is Advice.FLAG_IN_SESSION


@pytest.mark.parametrize(
    ("damaged", "advice"), [("claims", Advice.FLAG_IN_SESSION), ("a page", Advice.SESSION_LOCK)]
)
def test_a_session_lock_is_advised_only_if_no_other_data_is_damaged(damaged, advice):
    def worker(me):
        if not me.redis.get("session:1"):
            me.event("enter")
            me.redis.set("session:1", "claimed", ex=60)
            me.redis.rpush("claims", "R-17")
        return Response(200)

    found = diagnose(replay(worker, "A B A B A B", check=lambda lab: f"{damaged} is wrong"))
    assert (found.anomaly, found.advice) == ("check-then-act", advice)
