"""`correct_lock` on a cache: a stampede without a lock, and what merely resembles one."""

import time

import pytest

from locklab import correct_lock, explore, replay, serializable_outcome
from locklab.command.report.diagnosis import diagnose
from locklab.engine.model.verdict import Reason, Verdict
from locklab.web.responses.response import Response
from tests.locklab.engine.invariants.locks.workers import (
    correct,
    count,
    fill,
    fill_with_time,
    nothing,
    send,
    unless_cached,
)


def check(worker, invariant=correct_lock, pauses=0):
    return explore(worker, check=invariant, pauses=pauses, setup=lambda lab: lab.redis.set("n", 5))


def cached(work, store=fill):
    def worker(me):
        if not me.redis.exists("report"):
            work(me)
            store(me)

    return worker


def query(me):
    me.redis.get("n")


def add(me):
    me.redis.set("report", "total", nx=True, ex=600)


def watching(me):
    def attempt(pipe):
        if not pipe.get("report"):
            send(me)
            pipe.multi()
            pipe.set("report", "total", ex=600)

    me.redis.transaction(attempt, "report")


def claim_and_send(me):
    query(me)
    if me.redis.sadd("sent", 1):
        send(me)


def send_after_placeholder(me):
    me.redis.set("report", "building", ex=600)
    send(me)


def send_after_swap(me):
    if me.redis.set("report", "building", get=True) is None:
        send(me)


STAMPEDES = {
    "placeholder": cached(send_after_placeholder),
    "sleep": cached(lambda me: time.sleep(2)),
    "query": cached(query, fill_with_time),
    "hash": cached(query, lambda me: me.redis.hset("report", "total", 1)),
}
OTHERS = {
    "lost update": count,
    "no visible work": cached(nothing),
    "WATCH": watching,
    "claim after a read": cached(query, add),
    "placeholder as a claim": cached(send_after_swap),
    "claim inside": cached(claim_and_send),
    "idempotent": cached(lambda me: me.event("effect", key="pay", idempotency_key="1")),
    "counter": lambda me: me.redis.set("m", int(me.redis.get("m") or me.redis.get("n")) + 1),
    "work on a hit too": lambda me: [me.redis.get("report"), query(me)][0] or fill(me),
}


@pytest.mark.slow
@pytest.mark.parametrize("worker", STAMPEDES.values(), ids=STAMPEDES)
def test_a_stampede_fails_with_the_advice_to_lock(worker):
    found = check(worker).counterexample
    assert "A and B both missed report" in found.reason
    diagnosis = diagnose(found.trace)
    assert "not enough for a payment" in diagnosis.fix_lines[0]
    assert diagnosis.closing_lines[0].startswith("Pattern: ")
    assert diagnosis.advice.pattern == "single_flight"


@pytest.mark.slow
@pytest.mark.parametrize("worker", OTHERS.values(), ids=OTHERS)
def test_anything_else_without_a_lock_is_undecided(worker):
    assert check(worker).cause.reason is Reason.NO_LOCK


def test_an_ignored_entry_or_a_misspelt_lock_is_no_stampede():
    assert check(cached(query), correct_lock.ignoring("report")).cause.reason is Reason.NO_LOCK
    locked = cached(query, correct(fill))
    assert check(locked, correct_lock.on("other")).cause.reason is Reason.NO_LOCK


def test_filling_an_entry_again_after_its_expiry_is_no_stampede():
    worker = cached(lambda me: me.redis.incr("builds"))
    assert "both missed" in replay(worker, "A A B A B B", check=correct_lock).broken
    assert not replay(worker, "A A A t B B B", check=correct_lock).broken


@pytest.mark.slow
@pytest.mark.parametrize(
    ("store", "copy"), [(fill, "total"), (add, "total"), (unless_cached(fill), "other work")]
)
def test_an_old_copy_does_not_hide_repeated_work(store, copy):
    def work(me):
        me.redis.get("report")
        store(me)
        me.redis.set("report:old", copy)

    assert "did the work again" in check(unless_cached(correct(work))).counterexample.reason


def test_the_default_check_points_to_this_one():
    doubt = check(cached(query), serializable_outcome).cause
    assert doubt.next_step.startswith("To check a cache for a stampede")


@pytest.mark.slow
def test_an_entry_that_expires_between_two_reads_is_not_blamed_on_a_busy_lock():
    remember = unless_cached(fill)
    doubt = check(
        lambda me: (remember if me.redis.exists("report") else correct(remember))(me), pauses=1
    ).cause
    assert doubt.reason is Reason.LOCK_BYPASSED
    assert "EXISTS report had found the entry, which then expired" in doubt.problem


def page(status, body):
    def worker(me):
        busy = correct(unless_cached(fill), refused=lambda me: Response.of(status, [], body))(me)
        return busy or Response.of(200, [], b'{"rates": [{"EUR": 2}], "ok": true, "error": null}')

    return worker


@pytest.mark.parametrize(
    "body",
    [
        b'{"rates": null}',
        pytest.param(b'{"rates": []}', marks=pytest.mark.slow),
        b"[]",
        pytest.param(b"", marks=pytest.mark.slow),
    ],
)
def test_a_success_without_its_data_is_undecided_even_if_it_may_be_stale(body):
    result = check(page(200, body), correct_lock.accepting("stale-value:k"))
    assert result.cause.reason is Reason.EMPTY_WHEN_REFUSED


@pytest.mark.slow
@pytest.mark.parametrize(("status", "body"), [(202, b"[]"), (200, b'{"ok": false, "error": null}')])
def test_a_response_may_say_that_the_lock_is_busy(status, body):
    assert check(page(status, body)).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_the_suggested_option_allows_an_empty_field():
    worker = page(200, b'{"rates": null}')
    patterns = check(worker).cause.retry_with["ignore"]
    assert check(worker, correct_lock.ignoring(*patterns)).verdict is Verdict.HOLDS
